package setup

import (
	"fmt"
	"path/filepath"
	"strings"
)

var unitEscape = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`)

// unitFiles add this operator's chains and disk to the installed units, which an upgrade can then still replace. They are by
// their paths.
func (r *run) unitFiles() map[string]file {
	out := map[string]file{}
	if r.units == "" {
		return out
	}
	var wants strings.Builder
	for _, c := range r.ownEngines() {
		fmt.Fprintf(&wants, "Wants=%s@%d.service\n", r.clientName(), c.ID)
	}
	for unit, more := range map[string]string{"op-node": wants.String(), r.clientName() + "@": ""} {
		out[filepath.Join(r.units, unit+".service.d", "init.conf")] = file{data: fmt.Appendf(nil,
			"# Made by op-shared-sequencer init.\n[Unit]\n%sRequiresMountsFor=\"%s\"\n\n[Service]\nReadWritePaths=\"%[2]s\"\n",
			more, unitEscape.Replace(r.State))}
	}
	return out
}

// hiddenFromUnits returns the directory around a path that the units' sandbox hides, if there is one.
func hiddenFromUnits(path string) string {
	for _, hidden := range []string{"/home/", "/root/", "/tmp/", "/var/tmp/"} {
		if strings.HasPrefix(path+"/", hidden) {
			return hidden
		}
	}
	return ""
}
