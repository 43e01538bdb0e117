package plugin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/graceful"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// signIn is one run of enrol.
type signIn struct {
	*plugin
	spec   v1alpha1.SandboxEnrolSpec
	listen string
	open   bool
}

func (p *plugin) enrolCommand() *cobra.Command {
	s := &signIn{plugin: p, spec: v1alpha1.SandboxEnrolSpec{MaxDuration: &metav1.Duration{}, WaitSeconds: ptr.To[int32](1)}}
	var class string
	cmd := &cobra.Command{
		Use: "enrol CONNECTION", Aliases: []string{"enroll"}, Short: "Sign in to a site in a browser in the cluster, so that sandboxes are signed in",
		Example: "  kubectl sandbox enrol forum", Args: arguments(1, 1),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			if s.spec.Connection = args[0]; class != "" {
				s.spec.ClassRef = classNamed(class)
			}
			return s.run(cmd.Context())
		}),
	}
	cmd.Flags().DurationVar(&s.spec.MaxDuration.Duration, "max-duration", v1alpha1.DefaultEnrolmentDuration, "How long you have to sign in, from 1m to 20m")
	cmd.Flags().StringVar(&class, "class", "", "The browser's SandboxClass, or csbc/NAME for a ClusterSandboxClass; by default the server's")
	cmd.Flags().StringVar(&s.listen, "listen", "127.0.0.1:0", "Serve the sign-in page at this local `ADDRESS`")
	cmd.Flags().BoolVar(&s.open, "open", true, "Open the page in your browser")
	cmd.Flags().BoolVar(&s.spec.Cancel, "cancel", false, "Cancel your current enrolment instead of starting one")
	return cmd
}

// classNamed reads a class as kubectl get sbclaim prints it.
func classNamed(text string) *v1alpha1.ClassReference {
	if name, clusterWide := strings.CutPrefix(text, "csbc/"); clusterWide {
		return &v1alpha1.ClassReference{Kind: v1alpha1.ClusterSandboxClassKind, Name: name}
	}
	return &v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: strings.TrimPrefix(text, "sbc/")}
}

func (s *signIn) ask(ctx context.Context, name string, cancel bool) (v1alpha1.SandboxEnrolStatus, error) {
	body := &v1alpha1.SandboxEnrol{Spec: s.spec}
	body.Spec.Cancel = cancel
	answer, err := s.actions.SandboxClaims(s.namespace).Enrol(ctx, name, body, metav1.CreateOptions{})
	if err != nil {
		return v1alpha1.SandboxEnrolStatus{}, err
	}
	return answer.Status, nil
}

// run goes on with an enrolment that the person has begun elsewhere, and replaces one that has ended.
func (s *signIn) run(ctx context.Context) error {
	listener, err := net.Listen("tcp", s.listen)
	if err != nil {
		return fmt.Errorf("%w: give --listen a free port, as in 127.0.0.1:7777", err)
	}
	defer func() { _ = listener.Close() }()
	status, err := s.ask(ctx, v1alpha1.AnyClaim, s.spec.Cancel)
	if err == nil && !status.Created && lifecycle.Terminal(status.Phase) {
		if _, err = s.ask(ctx, v1alpha1.AnyClaim, true); err == nil {
			status, err = s.ask(ctx, v1alpha1.AnyClaim, false)
		}
	}
	if err == nil && !s.spec.Cancel {
		err = s.follow(ctx, status, listener)
	}
	if ctx.Err() != nil { // Ctrl-C
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		if _, err := s.ask(ctx, v1alpha1.AnyClaim, true); err != nil {
			fmt.Fprintf(s.ErrOut, "Warning: the enrolment stays until it expires, because it could not be cancelled: %v\n", err)
		}
	}
	return err
}

// follow serves the page while the enrolment is Bound, and says how it has ended.
func (s *signIn) follow(ctx context.Context, status v1alpha1.SandboxEnrolStatus, listener net.Listener) error {
	progress, shown := s.newProgress(), false
	defer progress.show("")
	for {
		switch {
		case status.Phase == v1alpha1.PhaseCompleted:
			progress.show("")
			fmt.Fprintf(s.Out, "The session is stored. New sandboxes with Connection %s are signed in.\n", s.spec.Connection)
			return nil
		case status.Phase == v1alpha1.PhaseFailed:
			return fmt.Errorf("the enrolment has failed (%s): %s", status.Reason, status.Message)
		case status.Phase != v1alpha1.PhaseBound:
			progress.show(fmt.Sprintf("Starting the browser (%s): %s", status.Reason, status.Message))
		case !shown:
			progress.show("")
			stop, err := s.showView(status, listener)
			if shown = true; err != nil {
				return err
			}
			defer stop()
		}
		next, err := s.next(ctx, status)
		if err != nil {
			return err
		}
		status = next
	}
}

// next asks again. A server that is away for a moment must not end the page.
func (s *signIn) next(ctx context.Context, last v1alpha1.SandboxEnrolStatus) (v1alpha1.SandboxEnrolStatus, error) {
	pause := s.clock.After(progressInterval)
	status, err := s.ask(ctx, last.ClaimName, false)
	switch {
	case apierrors.IsNotFound(err), err == nil && status.ClaimUID != last.ClaimUID:
		return last, errors.New("the enrolment was cancelled or deleted: enrol again")
	case err != nil && (isFinal(err) || s.clock.Now().After(last.ExpiresAt.Add(time.Minute))):
		return last, err
	case err != nil:
		status = last
	case status.Phase != last.Phase:
		return status, nil
	}
	select {
	case <-pause:
	case <-ctx.Done():
	}
	return status, ctx.Err()
}

// isFinal says whether the server has refused a call for good.
func isFinal(err error) bool {
	status, answered := errors.AsType[*apierrors.StatusError](err)
	return answered && status.Status().Code/100 == 4 && !apierrors.IsTooManyRequests(err)
}

// viewCalls are the paths below the view that are passed on. A browser that was taken over could have its page ask for others, with the person's rights.
var viewCalls = regexp.MustCompile(`^[\w-]*(/[\w-]+)*(\.\w+)?$`)

// viewHeaders are the headers that are passed on: no others could say who calls.
var viewHeaders = []string{"Content-Type", "Connection", "Upgrade", "Sec-Websocket-Key", "Sec-Websocket-Version"}

// showView serves the view at a path that other users of this machine, and other sites, cannot guess.
func (s *signIn) showView(status v1alpha1.SandboxEnrolStatus, listener net.Listener) (stop func(), err error) {
	server, _, ofURL := rest.DefaultServerUrlFor(s.config)
	transport, ofTransport := rest.TransportFor(s.config)
	if err := errors.Join(ofURL, ofTransport); err != nil {
		return nil, err
	}
	secret := "/" + rand.Text() + "/"
	proxy := &httputil.ReverseProxy{Transport: transport, FlushInterval: -1, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0), Rewrite: func(r *httputil.ProxyRequest) {
		to := *server
		to.Path = strings.TrimSuffix(to.Path, "/") + status.ViewPath + strings.TrimPrefix(r.In.URL.Path, secret)
		r.Out.URL, r.Out.Host, r.Out.Header = &to, "", http.Header{}
		for _, name := range viewHeaders {
			if value := r.In.Header.Get(name); value != "" {
				r.Out.Header.Set(name, value)
			}
		}
	}}
	// The browser is given another path, which leads to the view only once: other users can read its arguments.
	once, used := "/"+rand.Text(), atomic.Bool{}
	web := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch call, known := strings.CutPrefix(r.URL.Path, secret); {
		case known && viewCalls.MatchString(call):
			proxy.ServeHTTP(w, r)
		case r.URL.Path != once:
			http.Error(w, "open the address that kubectl sandbox enrol has printed", http.StatusNotFound)
		case used.CompareAndSwap(false, true):
			http.Redirect(w, r, secret, http.StatusSeeOther)
		default:
			http.Error(w, "this link was already opened: if that was not you, press Ctrl-C in the terminal, and enrol again with --open=false", http.StatusGone)
		}
	})}
	ctx, stop := context.WithCancel(context.Background())
	go func() { _ = graceful.Serve(ctx, web, listener, time.Second) }() // the person sees if it fails
	address := "http://" + listener.Addr().String()
	if !listener.Addr().(*net.TCPAddr).IP.IsLoopback() {
		fmt.Fprintln(s.ErrOut, "Warning: other machines can reach this address, and what you type is sent there without TLS.")
	}
	fmt.Fprintf(s.Out, "Sign in on this page by %s, and press Done. Ctrl-C cancels.\n\n  %s\n\n", status.ExpiresAt.Local().Format("15:04"), address+secret)
	if s.open {
		go func() { _ = s.execute(opener(address + once)) }() // without a desktop, the person has the address
	}
	return stop, nil
}

// opener opens a page in the person's own browser.
func opener(address string) *exec.Cmd {
	switch runtime.GOOS {
	case "darwin":
		return exec.Command("open", address)
	case "windows":
		return exec.Command("rundll32", "url.dll,FileProtocolHandler", address)
	}
	return exec.Command("xdg-open", address)
}
