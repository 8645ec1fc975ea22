package kubernetes

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type podSpec struct {
	Init       []container `yaml:"initContainers"`
	Containers []container
}

type container struct {
	Name, Image   string
	Command, Args []string
	RestartPolicy string `yaml:"restartPolicy"`
	Env           []struct {
		Name, Value string
		From        map[string]struct{ Name, Key string } `yaml:"valueFrom"`
	}
	Ports []struct {
		Port int `yaml:"containerPort"`
	}
	Mounts []struct {
		Name string
		Path string `yaml:"mountPath"`
		Sub  string `yaml:"subPath"`
	} `yaml:"volumeMounts"`
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
}

type probe struct {
	Get struct {
		Scheme, Path string
		Port         int
	} `yaml:"httpGet"`
}

func (p probe) ask() string {
	return get(strings.ToLower(p.Get.Scheme) + "://" + loopback(p.Get.Port) + p.Get.Path)
}

// get returns the status and the body, or the error. As a kubelet, it checks no certificate.
func get(url string) string {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	answer, err := client.Get(url)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s %s", answer.Status, body)
}

// release stands in for a kubelet. An image is the path of its program, and a volume is a directory.
type release struct {
	t      *testing.T
	name   string
	dir    string // of its volumes
	values values
	ports  map[string]int
	main   container
	stops  []func()
}

var absolutePath = regexp.MustCompile(`(^|[="])/[^",\s]*`)

// mounted replaces the paths that a container has mounted.
func (r *release) mounted(c container, text string) string {
	return absolutePath.ReplaceAllStringFunc(text, func(found string) string {
		before, path, _ := strings.Cut(found, "/")
		for _, m := range c.Mounts {
			if inside, ok := strings.CutPrefix("/"+path, m.Path+"/"); ok && m.Name != "tmp" { // the stand-ins of signers have files there
				return before + filepath.Join(r.dir, m.Name, m.Sub, inside)
			}
		}
		return found
	})
}

func (r *release) command(c container) *exec.Cmd {
	cmd := exec.Command(c.Image)
	if len(c.Command) > 0 {
		cmd = exec.Command(filepath.Join(filepath.Dir(c.Image), filepath.Base(c.Command[0])), c.Command[1:]...)
	}
	for _, arg := range c.Args {
		cmd.Args = append(cmd.Args, r.mounted(c, arg))
	}
	if c.Name == "keys" {
		cmd.Args = append(cmd.Args, "--lightkdf")
	}
	for _, e := range c.Env {
		if secret, ok := e.From["secretKeyRef"]; ok {
			e.Value = read(r.t, r.dir, "secrets", secret.Key)
		}
		cmd.Env = append(cmd.Env, e.Name+"="+r.mounted(c, e.Value))
	}
	cmd.Dir = r.dir
	return cmd
}

// exec is kubectl's, for op-shared-sequencer.
func (r *release) exec(args ...string) *exec.Cmd {
	c := r.main
	c.Command, c.Args = []string{"op-shared-sequencer"}, args
	return r.command(c)
}

// prepare makes the pod of a Job or a StatefulSet, and runs its init containers.
func (r *release) prepare(kind string, flags ...string) error {
	objects, err := render(r.t, r.name, r.values, flags...)
	require.NoError(r.t, err)
	pod := objects[kind].Spec.Template.Spec
	r.main = pod.Containers[0]
	require.NoError(r.t, os.RemoveAll(filepath.Join(r.dir, "pod")))
	for name, text := range objects["ConfigMap"].Data {
		write(r.t, filepath.Join(r.dir, "settings"), name, r.mounted(r.main, text))
	}
	for _, c := range pod.Init {
		if c.RestartPolicy == "Always" {
			r.run(c)
		} else if _, err := output(r.command(c)); err != nil {
			return err
		}
	}
	return nil
}

func (r *release) run(c container) {
	r.stops = append(r.stops, background(r.t, r.name+"-"+c.Name, r.command(c), syscall.SIGTERM))
}

// job returns its whole log, as kubectl does.
func (r *release) job(flags ...string) string {
	require.NoError(r.t, r.prepare("Job", flags...))
	log, err := r.command(r.main).CombinedOutput()
	require.NoError(r.t, err, "%s", log)
	return string(log)
}

func (r *release) start() {
	require.NoError(r.t, r.prepare("StatefulSet"))
	r.run(r.main)
}

func (r *release) stop() {
	for _, stop := range slices.Backward(r.stops) {
		stop()
	}
	r.stops = nil
}
