package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// tallies is a command that prints who has used its sandbox, how many calls ran twice in it, and how many in all.
const tallies = `echo %s %d >>calls; echo owners=$(cut -d' ' -f1 calls | sort -u) twice=$(sort calls | uniq -d | wc -l) calls=$(wc -l <calls)`

var tallied = regexp.MustCompile(`owners=([s\d ]*) twice=(\d+) calls=(\d+)`)

// The replicas reuse their acquires, so each still believes in a sandbox for a moment after it was lost.
func TestGateway_SandboxesAreLostUnderRepeatedCalls_EachLossIsToldAndNoCallStrays(t *testing.T) {
	if *only != "" {
		t.Skip("only some faults are played")
	}
	c, ctx := framework.Get(t), t.Context()
	agents, namespace, replicas := countersAtAGateway(t, c)
	notices := make([]atomic.Int64, len(agents))
	answered := make([]atomic.Int64, len(agents))
	var working sync.WaitGroup
	work, stop := context.WithCancel(ctx)
	defer working.Wait()
	defer stop()
	for i, a := range agents {
		working.Go(func() { a.callsAnyReplica(work, t, replicas, fmt.Sprint("s", i), &answered[i], &notices[i]) })
	}
	for i := range agents {
		require.Eventually(t, func() bool { return answered[i].Load() > 10 }, framework.PodTimeout, 10*time.Millisecond)
		claims, err := c.Sandbox.SandboxV1alpha1().SandboxClaims(namespace).List(ctx, metav1.ListOptions{FieldSelector: fmt.Sprint("spec.sessionID=s", i)})
		require.NoError(t, err)
		claim, before := &claims.Items[0], notices[i].Load()
		switch pod := c.PodOf(t, namespace, claim.UID); i % 3 {
		case 0:
			require.NoError(t, c.Client.Delete(ctx, pod))
		case 1:
			require.NoError(t, c.Client.Delete(ctx, claim))
		default:
			process, err := framework.ProcessOf(pod.UID, "sandbox-tools")
			require.NoError(t, err)
			require.NoError(t, process.Kill())
		}
		require.Eventually(t, func() bool { return notices[i].Load() > before }, framework.PodTimeout, 10*time.Millisecond, "session s%d is told of its loss", i)
	}
}

// callsAnyReplica calls until work ends, and judges each answer.
func (a *counter) callsAnyReplica(work context.Context, t *testing.T, replicas *framework.Gateway, session string, answered, notices *atomic.Int64) {
	address, _ := url.Parse(a.url)
	var number, calls int
	var told bool
	wait.UntilWithContext(work, func(context.Context) {
		number++
		address.Host = replicas.Replicas[rand.IntN(len(replicas.Replicas))].Status.PodIP + ":8080"
		said, _ := a.Run(t.Context(), address.String(), fmt.Sprintf(tallies, session, number))
		hasNotice := strings.Contains(said, "sandbox.omnia/notice")
		told = told || hasNotice
		found := tallied.FindStringSubmatch(said)
		if found == nil { // it was interrupted
			return
		}
		now, _ := strconv.Atoi(found[3])
		assert.Equal(t, []string{session, "0"}, found[1:3], "who has used the sandbox, and how many calls ran twice")
		assert.True(t, now > calls || told, "call %d of %s found its files gone, and was not told: %s", number, session, said)
		if told {
			notices.Add(1)
		}
		calls, told = now, false
		answered.Add(1)
	}, 50*time.Millisecond)
}
