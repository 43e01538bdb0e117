package browser

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/fetch"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/storage"
	"github.com/chromedp/chromedp"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
)

// capture gives the cookies and the local storage of these domains.
func (t *tabs) capture(domains []string) (*browsersession.State, error) {
	cookies, err := chromedp.CallBrowser(t.root, storage.GetCookies, storage.GetCookiesParams{})
	if err != nil {
		return nil, fmt.Errorf("reading the cookies: %w", err)
	}
	state := &browsersession.State{Cookies: []browsersession.Cookie{}, Origins: []browsersession.Origin{}}
	for _, c := range cookies.Cookies {
		if browsersession.Within(domains, c.Domain) && c.PartitionKey == nil { // one of a partition would get a wider reach
			state.Cookies = append(state.Cookies, browsersession.Cookie{
				Name: c.Name, Value: c.Value, Domain: c.Domain, Path: c.Path, Expires: c.Expires, HTTPOnly: c.HTTPOnly, Secure: c.Secure, SameSite: cmp.Or(string(c.SameSite), "Lax"),
			})
		}
	}
	t.mu.Lock()
	origins := slices.Clone(t.origins)
	t.mu.Unlock()
	for _, origin := range origins {
		if parsed, err := url.Parse(origin); err != nil || !browsersession.Within(domains, parsed.Hostname()) {
			continue
		}
		items, err := inOrigin[[]browsersession.Item](t.root, origin, `() => Object.entries(localStorage).map(([name, value]) => ({name, value}))`, nil)
		if err != nil {
			return nil, fmt.Errorf("reading the local storage of %s: %w", origin, err)
		}
		if len(items) > 0 {
			state.Origins = append(state.Origins, browsersession.Origin{Origin: origin, LocalStorage: items})
		}
	}
	return state, nil
}

// restore signs a browser in.
func restore(root context.Context, state *browsersession.State) error {
	var cookies []*network.CookieParam
	for _, c := range state.Cookies {
		cookies = append(cookies, &network.CookieParam{
			Name: c.Name, Value: c.Value, Domain: c.Domain, Path: c.Path, Expires: cdp.TimeSinceEpoch(max(c.Expires, 0)),
			HTTPOnly: c.HTTPOnly, Secure: c.Secure, SameSite: network.CookieSameSite(c.SameSite),
		})
	}
	if _, err := chromedp.CallBrowser(root, storage.SetCookies, storage.SetCookiesParams{Cookies: cookies}); err != nil && len(cookies) > 0 {
		return errors.New("the browser refuses the stored cookies: sign in again")
	}
	for _, origin := range state.Origins {
		if !strings.HasPrefix(origin.Origin, "https://") && !strings.HasPrefix(origin.Origin, "http://") {
			continue
		}
		_, err := inOrigin[chromedp.Void](root, origin.Origin, `items => items.forEach(item => localStorage.setItem(item.name, item.value))`, origin.LocalStorage)
		if err != nil {
			return fmt.Errorf("writing the local storage of %s: %w", origin.Origin, err)
		}
	}
	return nil
}

// inOrigin evaluates a function in an empty page of an origin. The site gets no request, and none of its scripts runs.
func inOrigin[T any](root context.Context, origin, function string, argument any) (result T, err error) {
	ctx, cancel := context.WithTimeout(root, loadTimeout) // the navigation may have to start a renderer process
	defer cancel()
	paused := chromedp.Events(ctx, fetch.RequestPaused)
	go func() {
		for request, err := range paused {
			if err == nil { // if the answer fails, the navigation says so
				_, _ = call(ctx, fetch.FulfillRequest, fetch.FulfillRequestParams{
					RequestID: request.RequestID, ResponseCode: http.StatusOK, ResponseHeaders: []*fetch.HeaderEntry{{Name: "Content-Type", Value: "text/html"}}, Body: []byte("<html></html>"),
				})
			}
		}
	}()
	_, ofWorkers := call(ctx, network.SetBypassServiceWorker, network.SetBypassServiceWorkerParams{Bypass: true})
	_, ofRequests := call(ctx, fetch.Enable, fetch.EnableParams{})
	if err := cmp.Or(ofWorkers, ofRequests); err != nil {
		return result, err
	}
	if err := chromedp.Do(ctx, chromedp.Navigate(origin+"/")); err != nil {
		return result, err
	}
	return evaluate[T](ctx, function, argument)
}
