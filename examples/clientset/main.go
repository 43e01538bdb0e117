// Command clientset acquires, touches and releases a sandbox of my-agent, in the namespace of kubectl's context.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
)

func main() {
	claims, err := connect()
	if err == nil {
		err = use(context.Background(), claims)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func connect() (sandboxv1alpha1.SandboxClaimInterface, error) {
	kubeconfig := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(clientcmd.NewDefaultClientConfigLoadingRules(), nil)
	config, err := kubeconfig.ClientConfig()
	if err != nil {
		return nil, err
	}
	namespace, _, err := kubeconfig.Namespace()
	if err != nil {
		return nil, err
	}
	clientset, err := versioned.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return clientset.SandboxV1alpha1().SandboxClaims(namespace), nil
}

func use(ctx context.Context, claims sandboxv1alpha1.SandboxClaimInterface) error {
	request := &v1alpha1.SandboxAcquire{
		Spec: v1alpha1.SandboxAcquireSpec{AgentRuntime: "my-agent", SessionID: "from-go", Handle: "shell/default"},
	}
	// One call waits for at most 25 seconds. A sandbox that has failed is an error.
	var sandbox v1alpha1.SandboxAcquireStatus
	for sandbox.Phase != v1alpha1.PhaseBound {
		time.Sleep(time.Duration(sandbox.RetryAfterSeconds) * time.Second)
		response, err := claims.Acquire(ctx, v1alpha1.AnyClaim, request, metav1.CreateOptions{})
		if err != nil {
			return fmt.Errorf("acquiring: %w", err)
		}
		sandbox = response.Status
	}
	fmt.Println(sandbox.ClaimName, "listens at", sandbox.Addresses["mcp"])

	touch := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{UID: sandbox.ClaimUID}}
	touched, err := claims.Touch(ctx, sandbox.ClaimName, touch, metav1.CreateOptions{})
	if err != nil {
		return fmt.Errorf("touching: %w", err)
	}
	fmt.Println("touch it again within", touched.Status.RenewAfterSeconds, "seconds")

	release := &v1alpha1.SandboxRelease{Spec: v1alpha1.SandboxReleaseSpec{UID: sandbox.ClaimUID, Now: true}}
	if _, err := claims.Release(ctx, sandbox.ClaimName, release, metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("releasing: %w", err)
	}
	fmt.Println("released")
	return nil
}
