package doubles

import (
	"fmt"
	"html"
	"image"
	"net/http"
	"net/url"
	"strings"
)

const (
	// ForumHost is the Forum's name, and ForumSignIn the page at which a person signs in.
	ForumHost   = "forum.example.com"
	ForumSignIn = "https://" + ForumHost + "/login"
	// ForumPassword is everybody's, and ForumCookie begins the value of each session's cookie. Tests search for both where they must not be.
	ForumPassword, ForumCookie = "c0rrect-H0rse!", "s3ssion-of-"
)

// Where things are on the page ForumSignIn, for a person who clicks.
var (
	ForumName, ForumLanguage, ForumSubmit = image.Pt(140, 125), image.Pt(140, 255), image.Pt(80, 310)
	ForumPartner, ForumHelp, ForumReset   = image.Pt(60, 360), image.Pt(50, 390), image.Pt(60, 420)
)

const forumStyle = `<!doctype html><meta charset=utf-8><style>body { font: 16px sans-serif; margin: 40px; background: #fbf7ee } form > *, .at { position: absolute; left: 40px }
input, select, button { font: inherit; height: 32px; box-sizing: border-box } input, select { width: 260px; display: block }</style>`

const forumSignIn = forumStyle + `<title>Sign in</title><h1 style="margin: 0">The Forum</h1><form method=post action=/login>
<label style="top: 90px">Name <input name=name></label><label style="top: 155px">Password <input name=password type=password></label>
<label style="top: 220px">Language <select name=language><option>English<option>Deutsch</select></label><button style="top: 295px">Sign in</button></form>
<a class=at style="top: 350px" href="https://partner.example.com/">Sign in with a partner</a>
<a class=at style="top: 380px" href=/help target=_blank rel=opener>Help</a>
<a class=at style="top: 410px" href=# onclick="location.hash = prompt('Your address?'); return false">Reset the password</a>`

// forumKeys paints whenever a key is pressed, and at no other time.
const forumKeys = forumStyle + `<body onkeydown="this.append(event.key)">`

// Forum is a site that has no key to give away, only a page on which a person signs in. A test may add pages.
type Forum struct{ *http.ServeMux }

// NewForum returns a Forum. Its session is a cookie that scripts cannot read, and the language in local storage.
func NewForum() *Forum {
	f := &Forum{http.NewServeMux()}
	f.Page("/login", forumSignIn)
	f.Page("/keys", forumKeys)
	f.Page("/help", forumStyle+`<body onclick="window.close()" style="height: 80vh"><h1>Help</h1>Any name will do. Click to close this window.`)
	f.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("password") != ForumPassword {
			http.Redirect(w, r, "/login?wrong", http.StatusSeeOther)
			return
		}
		http.SetCookie(w, &http.Cookie{Name: "__Host-session", Value: ForumCookie + url.QueryEscape(r.FormValue("name")), Path: "/", MaxAge: 86400, Secure: true, HttpOnly: true})
		fmt.Fprintf(w, forumStyle+`<script>localStorage.language = %q; location.replace("/welcome")</script>`, url.QueryEscape(r.FormValue("language")))
	})
	welcome := func(w http.ResponseWriter, r *http.Request) {
		session, err := r.Cookie("__Host-session")
		if err != nil {
			http.Redirect(w, r, "/login", http.StatusFound)
			return
		}
		name, _ := url.QueryUnescape(strings.TrimPrefix(session.Value, ForumCookie))
		fmt.Fprintf(w, forumStyle+`<title>The Forum</title><h1>Welcome, %s</h1><p>Your language is <script>document.write(localStorage.language)</script>.`, html.EscapeString(name))
	}
	f.HandleFunc("GET /{$}", welcome)
	f.HandleFunc("GET /welcome", welcome)
	return f
}

// Page adds a page.
func (f *Forum) Page(path, text string) {
	f.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		fmt.Fprint(w, text)
	})
}
