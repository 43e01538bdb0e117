package front

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"connectrpc.com/connect"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/interpreter"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

const (
	// maxUnread is how much of a body net/http discards by itself.
	maxUnread = 256 << 10
	// discardTimeout is how long the rest of a refused upload is read.
	discardTimeout = 10 * time.Second
)

// invalidError is a request that cannot succeed as it stands.
type invalidError struct{ error }

func (e invalidError) Unwrap() error { return e.error }

func invalid(format string, args ...any) error { return invalidError{fmt.Errorf(format, args...)} }

// Unavailable is why a sandbox refuses a request that would otherwise be valid.
type Unavailable string

func (e Unavailable) Error() string { return string(e) }

// ErrEnding is why commands are killed when the tool server shuts down.
var ErrEnding = errors.New("the sandbox is ending")

// errPortClosed has the words that E2B's SDKs look for.
var errPortClosed = errors.New("the sandbox is running, but the port is not open")

// kinds says how each kind of error is reported: as a code of Connect, and as a status of plain HTTP. The first match counts.
var kinds = []struct {
	errs   []error
	code   connect.Code
	status int
}{
	{[]error{fs.ErrNotExist, syscall.ENOTDIR, process.ErrNotFound, interpreter.ErrNotFound, errNoWatcher}, connect.CodeNotFound, http.StatusNotFound},
	{[]error{fs.ErrExist}, connect.CodeAlreadyExists, http.StatusConflict},
	{[]error{fs.ErrPermission, syscall.EROFS}, connect.CodePermissionDenied, http.StatusForbidden},
	{[]error{syscall.ENOSPC, syscall.EDQUOT}, connect.CodeResourceExhausted, http.StatusInsufficientStorage},
	{[]error{errTooManyRequests, process.ErrTooMany, process.ErrProcessLimit, filesystem.ErrTooManyWatchers,
		interpreter.ErrTooMany},
		connect.CodeResourceExhausted, http.StatusTooManyRequests},
	{[]error{process.ErrNoInput, process.ErrNoTerminal}, connect.CodeFailedPrecondition, http.StatusConflict},
	{[]error{process.ErrTooSlow, filesystem.ErrEventsLost}, connect.CodeDataLoss, http.StatusConflict},
	{[]error{io.ErrUnexpectedEOF, syscall.EINVAL, syscall.EISDIR, syscall.ENAMETOOLONG, syscall.ELOOP}, connect.CodeInvalidArgument, http.StatusBadRequest},
	{[]error{errPortClosed, ErrEnding}, connect.CodeUnavailable, http.StatusBadGateway},
	{[]error{errOtherBoot}, connect.CodeFailedPrecondition, http.StatusGone},
	{[]error{context.DeadlineExceeded}, connect.CodeDeadlineExceeded, http.StatusGatewayTimeout},
	{[]error{context.Canceled}, connect.CodeCanceled, http.StatusBadRequest},
}

func classify(err error) (connect.Code, int) {
	_, ofFront := errors.AsType[invalidError](err)
	_, ofFiles := errors.AsType[filesystem.RequestError](err)
	if ofFront || ofFiles {
		return connect.CodeInvalidArgument, http.StatusBadRequest
	}
	if _, ok := errors.AsType[Unavailable](err); ok {
		return connect.CodeFailedPrecondition, http.StatusConflict
	}
	for _, kind := range kinds {
		for _, known := range kind.errs {
			if errors.Is(err, known) {
				return kind.code, kind.status
			}
		}
	}
	return connect.CodeInternal, http.StatusInternalServerError
}

func rpcError(err error) error {
	if _, classified := errors.AsType[*connect.Error](err); err == nil || classified {
		return err
	}
	code, _ := classify(err)
	return connect.NewError(code, err)
}

// errnoOf returns the name of the kernel's error that is the cause or its equivalent; nothing if there is none.
func errnoOf(err error) string {
	errno, found := errors.AsType[syscall.Errno](err)
	if !found && errors.Is(err, fs.ErrExist) {
		errno = syscall.EEXIST
	}
	return unix.ErrnoName(errno)
}

// errnoHeader carries the name from unaryError to errnoWriter. It is not sent.
const errnoHeader = "Errno"

func unaryError(err error) error {
	name := errnoOf(err)
	err = rpcError(err)
	if classified, ok := errors.AsType[*connect.Error](err); ok && name != "" {
		classified.Meta().Set(errnoHeader, name)
	}
	return err
}

// errnoWriter adds the field errno to the error of a unary procedure, because Connect has no way to. Connect writes
// that JSON object in one piece.
type errnoWriter struct {
	http.ResponseWriter
	errno string
}

func (w *errnoWriter) WriteHeader(status int) {
	w.errno = w.Header().Get(errnoHeader)
	w.Header().Del(errnoHeader)
	w.ResponseWriter.WriteHeader(status)
}

func (w *errnoWriter) Write(body []byte) (int, error) {
	fields, isObject := bytes.CutSuffix(body, []byte("}"))
	if w.errno == "" || !isObject {
		return w.ResponseWriter.Write(body)
	}
	_, err := fmt.Fprintf(w.ResponseWriter, `%s,"errno":%q}`, fields, w.errno)
	return len(body), err
}

// errorBody is the answer of a plain route that fails.
type errorBody struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
	Errno   string `json:"errno,omitempty"`
	Reason  string `json:"reason,omitempty"`
}

// rpcErrorBody is an error of Connect, with our fields.
type rpcErrorBody struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Errno   string `json:"errno,omitempty"`
	Reason  string `json:"reason,omitempty"`
}

func rpcErrorBodyOf(err error) rpcErrorBody {
	code, _ := classify(err)
	return rpcErrorBody{Code: code.String(), Message: err.Error(), Reason: reasonOf(err)}
}

// reasonOf names the errors that callers must tell from others with the same code.
func reasonOf(err error) string {
	if _, unknown := errors.AsType[users.UnknownError](err); unknown {
		return "UnknownUser"
	}
	return ""
}

// Refuse answers any request with an error, in the protocol of its route.
func Refuse(w http.ResponseWriter, r *http.Request, err error) {
	if strings.HasPrefix(r.URL.Path, processService) || strings.HasPrefix(r.URL.Path, fileService) {
		refuseProcedure(w, r, err)
		return
	}
	writeError(w, r, err)
}

// refuseProcedure answers a request that was not admitted. Connect's own writer has no way to add a reason.
func refuseProcedure(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case reasonOf(err) == "":
		_ = connect.NewErrorWriter().Write(w, r, rpcError(err))
	case strings.HasPrefix(r.Header.Get("Content-Type"), "application/connect+"):
		_, _ = io.Copy(io.Discard, io.LimitReader(r.Body, maxMessage+maxInput)) // clients do not read while they send
		newEventStream(w, maxKeepAlive).end(err)
	default:
		_, status := classify(err)
		writeJSON(w, status, rpcErrorBodyOf(err))
	}
}

// writeError answers at once, and then discards the rest of a large upload. Otherwise the connection would be reset,
// and a proxy that is still sending would report that instead of the answer.
func writeError(w http.ResponseWriter, r *http.Request, err error) {
	if r.ContentLength < 0 || r.ContentLength > maxUnread {
		connection := http.NewResponseController(w)
		_ = connection.EnableFullDuplex()
		w.Header().Set("Connection", "close")
		defer func() {
			_ = connection.Flush()
			_ = connection.SetReadDeadline(time.Now().Add(discardTimeout))
			_, _ = io.Copy(io.Discard, r.Body)
		}()
	}
	_, status := classify(err)
	writeJSON(w, status, errorBody{Code: status, Message: err.Error(), Errno: errnoOf(err), Reason: reasonOf(err)})
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	data, _ := json.Marshal(body) // it has only strings, numbers and times that JSON can hold
	data = append(data, '\n')
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	w.WriteHeader(status)
	_, _ = w.Write(data) // the caller has gone
}
