package v1alpha1

import "k8s.io/apimachinery/pkg/types"

// MaxGroupMembers is the size limit of a group.
const MaxGroupMembers = 16

// SandboxGroup describes sandboxes of one runtime and session that reach each other, and that start and end together.
type SandboxGroup struct {
	// members are its sandboxes (at most 16). Each is acquired separately, with the same list. None starts until all
	// have been asked for.
	// +listType=atomic
	Members []GroupMember `json:"members"`
}

// GroupMember is one sandbox of a group.
type GroupMember struct {
	// name is the instance in the member's handle, and the host name by which other members reach it.
	Name string `json:"name"`
	// networks are the networks that it joins (at most 16). Members that share one reach each other by TCP and UDP, on
	// every port except the tool server's.
	// +optional
	// +listType=atomic
	Networks []MemberNetwork `json:"networks,omitempty"`
}

// MemberNetwork is a network that a member joins.
type MemberNetwork struct {
	// name identifies the network within the group.
	Name string `json:"name"`
	// aliases are further host names of the member on this network. Those of a group may have 4 KiB in total.
	// +optional
	// +listType=atomic
	Aliases []string `json:"aliases,omitempty"`
}

// GroupMembership identifies a Sandbox's group, and its role in it.
type GroupMembership struct {
	SandboxGroup `json:",inline"`
	// uid is derived from the UIDs of all members' claims, so no later claim can join the group.
	UID types.UID `json:"uid"`
	// member is the name of this member.
	Member string `json:"member"`
}
