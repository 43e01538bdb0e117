package portproxy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"
)

const variablesTimeout = 5 * time.Second

// SendVariables gives the tool server at an address the environment variables of its claim. Errors have nothing of the sandbox's answer but its
// status, because they are shown to people, and the answer could repeat a value.
func SendVariables(ctx context.Context, address string, variables map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, variablesTimeout)
	defer cancel()
	body, _ := json.Marshal(variables) // strings cannot fail
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+address+"/variables", bytes.NewReader(body))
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
