package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// The examples need a cluster, so they have no Output comment: go test compiles them and does not run them.

// newClient returns a client for a program that runs in the agent's pod.
func newClient() *client.Client {
	config, err := rest.InClusterConfig()
	if err != nil {
		log.Fatal(err)
	}
	return client.New(versioned.NewForConfigOrDie(config).SandboxV1alpha1(), "my-agents")
}

// An agent acquires the sandbox of a conversation, keeps it alive while it works, and releases it.
func Example() {
	ctx := context.Background()
	config, err := rest.InClusterConfig()
	if err != nil {
		log.Fatal(err)
	}
	clientset, err := versioned.NewForConfig(config)
	if err != nil {
		log.Fatal(err)
	}
	sandboxes := client.New(clientset.SandboxV1alpha1(), "my-agents")

	// The same runtime, session and handle always lead to the same sandbox.
	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: "my-agent", SessionID: "chat-42", Handle: "shell/default"}
	sandbox, err := sandboxes.Acquire(ctx, spec)
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		if err := sandbox.KeepAlive(ctx, 5*time.Minute); err != nil {
			log.Print(err)
		}
	}()

	fmt.Printf("Point an MCP client at http://%s/mcp\n", sandbox.Addresses["mcp"])

	// Release also ends KeepAlive.
	if err := sandbox.Release(ctx); err != nil {
		log.Fatal(err)
	}
}

// Show what a slow start is waiting for, and tell a timeout from a refusal.
func ExampleClient_Acquire() {
	sandboxes := newClient()
	sandboxes.Deadline = time.Minute

	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: "my-agent", SessionID: "chat-42", Handle: "shell/default"}
	sandbox, err := sandboxes.Acquire(context.Background(), spec,
		client.WithPorts("mcp"),
		client.WithProgressInterval(2*time.Second),
		client.WithProgress(func(status v1alpha1.SandboxAcquireStatus) {
			fmt.Printf("%s: %s\n", status.Reason, status.Message)
		}),
	)
	if notReady, ok := errors.AsType[*client.NotReadyError](err); ok {
		log.Fatalf("claim %s is still %s: %s", notReady.Claim, notReady.Phase, notReady.Message)
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(sandbox.Addresses["mcp"])
}

// A task of an evaluation gets its own image and size, and waits up to an hour in the queue and for the pull.
func ExampleClient_Acquire_settings() {
	sandboxes := newClient()
	sandboxes.Deadline = time.Hour

	memory := resource.MustParse("4Gi")
	sandbox, err := sandboxes.Acquire(context.Background(), v1alpha1.SandboxAcquireSpec{
		AgentRuntime: "my-agent", SessionID: "task-17", Handle: "shell/default", KeepWaiting: true,
		Settings: &v1alpha1.SandboxSettings{Image: "registry.example.com/tasks/17:v1", Memory: &memory, NoNetwork: true},
	})
	if err != nil {
		log.Fatal(err)
	}
	// Set the lifetime now, so that the wait is not part of it.
	if err := sandbox.EndAt(context.Background(), time.Now().Add(30*time.Minute)); err != nil {
		log.Fatal(err)
	}
}

// A Handle mounts the same project again if the conversation's sandbox has ended between two turns.
func ExampleClient_Handle() {
	declare := func(context.Context) (v1alpha1.Declaration, string, error) {
		// The delegation token says for which user the agent works.
		token, err := os.ReadFile("/var/run/user/token")
		mounts := []v1alpha1.DeclaredMount{{Role: "project", ID: "shop"}}
		return v1alpha1.Declaration{Mounts: mounts}, string(token), err
	}
	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: "my-agent", SessionID: "chat-42", Handle: "shell/default"}
	shell := newClient().Handle(spec, declare)

	// Keep the Handle for the whole conversation, and acquire before each use.
	sandbox, err := shell.Acquire(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(sandbox.Addresses["mcp"])
}

// Tell the model once that its sandbox has lost processes or files.
func ExampleSandbox_ReportDisruption() {
	ctx := context.Background()
	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: "my-agent", SessionID: "chat-42", Handle: "shell/default"}
	sandbox, err := newClient().Acquire(ctx, spec)
	if err != nil {
		log.Fatal(err)
	}

	if sandbox.LastDisruption.Unreported() {
		fmt.Println(sandbox.LastDisruption.Notice())
		if err := sandbox.ReportDisruption(ctx); err != nil {
			log.Fatal(err)
		}
	}
}

// Preview an agent's changes, promote exactly those, and undo the promotion. The sandbox must have a targetPath in its ToolRegistry.
func ExampleSandbox_Sync() {
	ctx := context.Background()
	sandboxes := newClient()
	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: "my-agent", SessionID: "chat-42", Handle: "shop/default"}
	sandbox, err := sandboxes.Acquire(ctx, spec)
	if err != nil {
		log.Fatal(err)
	}

	preview, err := sandbox.Sync(ctx, v1alpha1.PromotionOptions{Preview: true})
	if err != nil {
		log.Fatal(err)
	}
	for _, change := range preview.Changes {
		fmt.Println(change.Action, change.Path)
	}

	// With Expect, the promotion is refused if the changes are no longer those of the preview.
	promoted, err := sandbox.Sync(ctx, v1alpha1.PromotionOptions{Expect: preview.Digest})
	if err != nil {
		log.Fatal(err)
	}

	if _, err := sandboxes.Undo(ctx, promoted.Version, v1alpha1.PromotionOptions{}); err != nil {
		log.Fatal(err)
	}
}

// When a conversation ends, release all its sandboxes with one call.
func ExampleClient_ReleaseSession() {
	if err := newClient().ReleaseSession(context.Background(), "my-agent", "chat-42"); err != nil {
		log.Fatal(err)
	}
}

// Prepare a sandbox once, and start others from its files: later by the snapshot's name, or at once as forks.
func ExampleSandbox_Snapshot() {
	ctx := context.Background()
	sandboxes := newClient()
	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: "my-agent", SessionID: "setup", Handle: "shell/default"}
	prepared, err := sandboxes.Acquire(ctx, spec)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := prepared.Snapshot(ctx, v1alpha1.SnapshotTakeSpec{Name: "base", Keep: true}); err != nil {
		log.Fatal(err)
	}

	spec.SessionID = "chat-42"
	spec.Settings = &v1alpha1.SandboxSettings{Snapshot: "base"}
	restored, err := sandboxes.Acquire(ctx, spec)
	if err != nil {
		log.Fatal(err)
	}

	forks, err := restored.Fork(ctx, 3)
	if err != nil {
		log.Fatal(err)
	}
	for _, fork := range forks {
		fmt.Println(fork.Spec.SessionID, fork.Addresses["mcp"])
	}
}
