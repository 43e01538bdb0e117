package portproxy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

const sendTimeout = 5 * time.Second

// SendVariables gives the tool server at an address the environment variables of its claim. Errors have nothing of the sandbox's answer but its
// status, because they are shown to people, and the answer could repeat a value.
func SendVariables(ctx context.Context, address string, variables map[string]string) error {
	body, _ := json.Marshal(variables) // strings cannot fail
	return send(ctx, http.MethodPut, "http://"+address+"/variables", bytes.NewReader(body))
}

// send makes a request that a tool server answers with 204.
func send(ctx context.Context, method, url string, body io.Reader) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return err
	}
	answer, err := transport.RoundTrip(request)
	if err != nil {
		return errors.New("its tool server did not answer")
	}
	_ = answer.Body.Close()
	if answer.StatusCode != http.StatusNoContent {
		return fmt.Errorf("its tool server answered with status %d", answer.StatusCode)
	}
	return nil
}
