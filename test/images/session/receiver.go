package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/usage"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
)

const (
	ledgerFile    = "/data/ledger.jsonl"
	serverAccount = "system:serviceaccount:" + serverNamespace + ":sandbox-apiserver"
)

func receiver(ctx context.Context, _ []string) error {
	ledger, err := doubles.NewLedger(ledgerFile)
	if err != nil {
		return err
	}
	return serve(ctx, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch known, err := isServer(r.Context(), bearer(r)); {
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		case !known:
			http.Error(w, "send a token of "+serverAccount+" with the audience "+usage.Audience, http.StatusUnauthorized)
		default:
			ledger.ServeHTTP(w, r)
		}
	}))
}

// isServer checks the account too, because every pod can get a token of any audience.
func isServer(ctx context.Context, token string) (bool, error) {
	body, err := json.Marshal(map[string]any{"spec": map[string]any{"token": token, "audiences": []string{usage.Audience}}})
	if err != nil || token == "" {
		return false, err
	}
	var review struct {
		Status struct {
			Authenticated bool
			Audiences     []string
			User          struct{ Username string }
		}
	}
	err = askKubernetes(ctx, http.MethodPost, "/apis/authentication.k8s.io/v1/tokenreviews", body, &review)
	return review.Status.Authenticated && slices.Contains(review.Status.Audiences, usage.Audience) && review.Status.User.Username == serverAccount, err
}

func printLedger(context.Context, []string) error {
	text, err := os.ReadFile(ledgerFile)
	if errors.Is(err, os.ErrNotExist) { // nothing was reported yet
		return nil
	}
	fmt.Printf("%s", text)
	return err
}
