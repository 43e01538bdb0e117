package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	connectionFile = "manifests/samples/connection.yaml"
	forumFile      = "manifests/samples/forum.yaml"
	curlImage      = "sandbox.omnia/curl:dev"
)

// withTracker plays the host of the sample Connection while use runs.
func withTracker(ctx context.Context, s *story, c *framework.Cluster, use func() error) error {
	tracker, closeTracker, err := c.OpenTracker(ctx)
	if err != nil {
		return err
	}
	defer closeTracker()
	err = s.ask("play "+framework.TrackerHost+", put its key into a Secret, kubectl apply -f "+connectionFile+", and add its caBundle", func() (string, error) {
		applied, err := c.Kubectl(ctx, "apply", "-f", connectionFile)
		trusting := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"caBundle":%q}}`, tracker.CABundle))
		return applied, errors.Join(err, c.Client.Patch(ctx, tracker.Connection(namespace), trusting),
			client.IgnoreAlreadyExists(c.Client.Create(ctx, framework.TrackerSecret(namespace))), c.LoadProgramsImage(ctx, curlImage, framework.Curl))
	})
	if err != nil {
		return err
	}
	return use()
}

// playTracker is for a person who tries the Connection by hand.
func playTracker(ctx context.Context, c *framework.Cluster) error {
	return withTracker(ctx, &story{out: os.Stdout}, c, func() error {
		fmt.Println("It keeps serving until you press Ctrl-C.")
		<-ctx.Done()
		return nil
	})
}

// playForum is for a person who tries an enrolment by hand.
func playForum(ctx context.Context, c *framework.Cluster) error {
	tracker, closeTracker, err := c.OpenTracker(ctx)
	if err != nil {
		return err
	}
	defer closeTracker()
	err = (&story{out: os.Stdout}).ask("load the browser's image, play "+doubles.ForumHost+", kubectl apply -f "+forumFile+", and add its caBundle", func() (string, error) {
		_, unloaded := c.LoadBrowserImage(ctx)
		applied, err := c.Kubectl(ctx, "apply", "-f", forumFile)
		_, untrusted := c.Kubectl(ctx, "patch", "-f", forumFile, "--type=merge", "--patch", fmt.Sprintf(`{"spec":{"caBundle":%q}}`, tracker.CABundle))
		return applied, errors.Join(unloaded, err, untrusted)
	})
	if err == nil {
		fmt.Printf("It keeps serving until you press Ctrl-C. Sign in with any name and the password %s:\n"+
			"   kubectl sandbox enrol forum -n %s\n", doubles.ForumPassword, namespace)
		<-ctx.Done()
	}
	return err
}

// callOutside has a sandbox use a service whose key it does not have.
func callOutside(ctx context.Context, s *story, c *framework.Cluster) error {
	return withTracker(ctx, s, c, func() error {
		for _, step := range [][2]string{
			{"curl -sS https://" + framework.TrackerHost + "/v1/me", "robot"},
			{"curl -sS -X DELETE https://" + framework.TrackerHost + "/v1/me", "RequestNotAllowed"},
			{"curl -sS https://example.org", "Could not resolve host"},
			{"env | grep -c " + framework.TrackerToken, "0"},
		} {
			err := s.ask("in the sandbox online/main: "+step[0], func() (string, error) {
				_, pod, err := acquirePod(ctx, c, framework.MakeAcquire(runtimeName, "conversation-4", "online/main").Spec)
				if err != nil {
					return "", err
				}
				out, err := c.Shell(ctx, pod, "/", step[0]+" 2>&1 || true")
				if err == nil && !strings.Contains(out, step[1]) {
					err = fmt.Errorf("it says %q: expected %q", out, step[1])
				}
				return out, err
			})
			if err != nil {
				return err
			}
		}
		return s.ask("kubectl logs -l "+v1alpha1.LabelEgressProxy, func() (string, error) {
			return c.Kubectl(ctx, "--namespace", namespace, "logs", "--tail=3", "--selector", v1alpha1.LabelEgressProxy)
		})
	})
}
