package statuspage

import (
	"bytes"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"errors"
	"io/fs"
	"log/slog"
	"mime"
	"net"
	"net/http"
	"path"
	"time"

	"golang.org/x/net/netutil"
)

//go:embed assets
var embedded embed.FS

// policy is the page's content security policy. It lets the page load its own files and nothing else.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// asset is a file of the page.
type asset struct {
	data      []byte
	mime, tag string
}

func assets() map[string]asset {
	out := map[string]asset{}
	files, err := fs.ReadDir(embedded, "assets")
	if err != nil {
		panic(err) // cannot happen: the files are in the binary
	}
	for _, f := range files {
		data, err := embedded.ReadFile("assets/" + f.Name())
		if err != nil {
			panic(err)
		}
		sum := sha256.Sum256(data)
		a := asset{data: data, mime: mimeOf(f.Name()), tag: `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`}
		out["/"+f.Name()] = a
		if f.Name() == "index.html" {
			out["/"] = a
		}
	}
	return out
}

func mimeOf(name string) string {
	switch path.Ext(name) { // mime.TypeByExtension depends on the system
	case ".js":
		return "text/javascript; charset=utf-8"
	case ".css":
		return "text/css; charset=utf-8"
	case ".html":
		return "text/html; charset=utf-8"
	case ".svg":
		return "image/svg+xml"
	}
	return mime.TypeByExtension(path.Ext(name))
}

// Handler serves the page at /, the data that it shows at /api/snapshot as JSON, and changes of the data
// at /api/events as server-sent events. /api/find looks up a hash.
func (p *Page) Handler() http.Handler {
	files := assets()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache")
		// The server itself sets no limit, because events are streamed for long.
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(2 * p.cfg.Write))
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			h.Set("Allow", "GET, HEAD")
			http.Error(w, "The status page is read-only: expected GET or HEAD.", http.StatusMethodNotAllowed)
			return
		}
		switch r.URL.Path {
		case "/api/snapshot":
			h.Set("Content-Type", "application/json")
			h.Set("Cache-Control", "no-store")
			data, _, _ := p.message("")
			if r.Method == http.MethodGet {
				_, _ = w.Write(data)
			}
			return
		case "/api/find":
			p.find(w, r)
			return
		case "/api/events":
			p.events(w, r)
			return
		}
		f, ok := files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		h.Set("Content-Type", f.mime)
		h.Set("ETag", f.tag)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(f.data))
	})
}

// maxConnections is how many connections there may be at a time, of all clients together. Further ones wait
// to be accepted.
const maxConnections = 256

// server is a listener of the page.
type server struct {
	http *http.Server
	done chan struct{}
}

// Listen serves the page on an address until Stop, and returns its URL.
func (p *Page) Listen(addr string) (string, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return "", err
	}
	return p.Serve(l), nil
}

// Serve is Listen on a port that is open.
func (p *Page) Serve(l net.Listener) string {
	s := &server{done: make(chan struct{}), http: &http.Server{
		Handler: p.Handler(), ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, IdleTimeout: 30 * time.Second,
		MaxHeaderBytes: 16 << 10, ErrorLog: slog.NewLogLogger(p.cfg.Log.Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return p.rootCtx },
	}}
	p.servers = append(p.servers, s)
	go func() {
		defer close(s.done)
		if err := s.http.Serve(netutil.LimitListener(l, maxConnections)); !errors.Is(err, http.ErrServerClosed) {
			p.cfg.Log.Error("Status page is no longer served", "err", err)
		}
	}()
	return "http://" + l.Addr().String()
}

func (s *server) stop(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.http.Close())
	}
	<-s.done
	return err
}
