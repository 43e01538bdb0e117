package sandbox

import "k8s.io/apimachinery/pkg/types"

type SandboxGroup struct {
	Members []GroupMember
}

type GroupMember struct {
	Name     string
	Networks []MemberNetwork
}

type MemberNetwork struct {
	Name    string
	Aliases []string
}

type GroupMembership struct {
	SandboxGroup
	UID    types.UID
	Member string
}
