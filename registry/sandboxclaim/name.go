package sandboxclaim

import (
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
)

const (
	nameInfix     = "-sbx-"
	sessionDigits = 8 // of base32: 40 bits
	handleDigits  = 8
)

// Name returns the name of the claim of this runtime, session and handle. It is a hash of them, so that of several
// replicas only one can create the claim. The names of a session's claims differ only in their last digits, so that the
// claims are a range of keys in etcd.
func Name(runtime, session, handle string) string {
	tail := nameInfix + lifecycle.NameDigits(sessionDigits, runtime, session) + lifecycle.NameDigits(handleDigits, runtime, session, handle)
	return lifecycle.NamePart(runtime, validation.MaxClaimNameLength-len(tail)) + tail
}

// UnlessJoined makes the create of a claim fail if another claim of its session was created after this revision of
// etcd, in which the session's claims were counted, or if one of the further conditions is not true.
func UnlessJoined(revision int64, further ...txn.Condition) txn.Join {
	return txn.Join{Only: func(key string) []txn.Condition {
		session := key[:len(key)-handleDigits]
		return append([]txn.Condition{clientv3.Compare(clientv3.CreateRevision(session), "<", revision+1).WithPrefix()}, further...)
	}}
}
