package rules

import (
	"fmt"
	"net/http"
)

// Reason says why the proxy has not passed something on.
type Reason string

const (
	UnknownSource      Reason = "UnknownSource"
	HostNotAllowed     Reason = "HostNotAllowed"
	HostNotListed      Reason = "HostNotListed"
	MisdirectedRequest Reason = "MisdirectedRequest"
	AmbiguousPath      Reason = "AmbiguousPath"
	RequestNotAllowed  Reason = "RequestNotAllowed"
	OwnCredential      Reason = "OwnCredential"
	CredentialMissing  Reason = "CredentialMissing"
	AddressNotAllowed  Reason = "AddressNotAllowed"
	HostNotTrusted     Reason = "HostNotTrusted"
	HostNotFound       Reason = "HostNotFound"
	HostUnreachable    Reason = "HostUnreachable"
	InvalidResponse    Reason = "InvalidResponse"
	NoResponse         Reason = "NoResponse"
	Abandoned          Reason = "Abandoned"
	Preempted          Reason = "Preempted"
	HandshakeFailed    Reason = "HandshakeFailed"
	TooManyRequests    Reason = "TooManyRequests"
	Revoked            Reason = "Revoked"
)

// ReasonHeader has the Reason of a response, and so distinguishes the proxy's refusals from a host's.
const ReasonHeader = "Omnia-Egress-Reason"

// statusClientClosedRequest is what nginx logs for a client that has hung up.
const statusClientClosedRequest = 499

// Status is the HTTP status of a reason.
func (r Reason) Status() int {
	switch r {
	case MisdirectedRequest:
		return http.StatusMisdirectedRequest
	case AmbiguousPath, HandshakeFailed:
		return http.StatusBadRequest
	case CredentialMissing, HostNotTrusted, HostUnreachable, InvalidResponse, NoResponse:
		return http.StatusBadGateway
	case HostNotFound:
		return http.StatusNotFound
	case Abandoned:
		return statusClientClosedRequest
	case Preempted:
		return http.StatusServiceUnavailable
	case TooManyRequests:
		return http.StatusTooManyRequests
	default:
		return http.StatusForbidden
	}
}

// IsFailureOfHost reports whether a program would have got no response without a proxy either.
func (r Reason) IsFailureOfHost() bool {
	switch r {
	case HostUnreachable, HostNotTrusted, InvalidResponse, NoResponse:
		return true
	default:
		return false
	}
}

// Refusal is a reason with a message for the agent.
type Refusal struct {
	Reason  Reason
	Message string
}

// Refuse gives a Refusal for this reason.
func (r Reason) Refuse(format string, args ...any) error {
	return &Refusal{r, fmt.Sprintf(format, args...)}
}

func (r *Refusal) Error() string { return string(r.Reason) + ": " + r.Message }
