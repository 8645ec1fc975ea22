package protocol

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
)

// Announcement is what a node tells its peers about itself. No vote depends on it.
type Announcement struct {
	Newest   uint64 // the highest protocol version that it speaks
	Program  string // its release
	Settings Settings
	InForce  Settings // the agreed parameters, see [Params.InForce]
}

// Setting is a piece of configuration that should be equal at all operators.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Settings are compared by name, so a release can add some.
type Settings []Setting

// LagoonBundle names the one parameter that also remains a setting: each operator needs the file.
const LagoonBundle = "lagoon-bundle"

// SeveralSets names the setting by which a release says that it can sequence several dependency sets.
const SeveralSets = "several-dependency-sets"

// Limits of an announcement.
const (
	maxAnnouncementBytes = 32 << 10
	maxTextBytes         = 128
)

// Encode returns the RLP form. It shortens the name of the program to what peers accept.
func (a Announcement) Encode() []byte {
	a.Program = strings.Map(func(r rune) rune {
		if unprintable(r) {
			return '?'
		}
		return r
	}, a.Program)
	a.Program = a.Program[:min(len(a.Program), maxTextBytes)]
	return encode(&a)
}

func unprintable(r rune) bool { return r < ' ' || r > '~' }

// DecodeAnnouncement reads what Encode wrote. Its texts are safe to print on a terminal.
func DecodeAnnouncement(data []byte) (*Announcement, error) {
	if len(data) > maxAnnouncementBytes {
		return nil, fmt.Errorf("an announcement of %d bytes, at most %d", len(data), maxAnnouncementBytes)
	}
	a := new(Announcement)
	if err := rlp.DecodeBytes(data, a); err != nil {
		return nil, fmt.Errorf("announcement: %w", err)
	}
	texts := []string{a.Program}
	for _, s := range slices.Concat(a.Settings, a.InForce) {
		texts = append(texts, s.Name, s.Value)
	}
	for _, text := range texts {
		if len(text) > maxTextBytes || strings.ContainsFunc(text, unprintable) {
			return nil, fmt.Errorf("announcement: %.40q: expected at most %d printable ASCII characters", text, maxTextBytes)
		}
	}
	return a, nil
}

// Get returns the value of a setting.
func (s Settings) Get(name string) (value string, ok bool) {
	for _, setting := range s {
		if setting.Name == name {
			return setting.Value, true
		}
	}
	return "", false
}

// Map returns the values by name.
func (s Settings) Map() map[string]string {
	values := make(map[string]string, len(s))
	for _, setting := range s {
		values[setting.Name] = setting.Value
	}
	return values
}

// SettingsOf is the inverse of Map. The settings are ascending by name.
func SettingsOf(values map[string]string) (out Settings) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		out = append(out, Setting{name, values[name]})
	}
	return out
}

// Differing returns those of the settings that have another value in want.
func (s Settings) Differing(want Settings) (out Settings) {
	for _, w := range want {
		if value, ok := s.Get(w.Name); ok && value != w.Value {
			out = append(out, Setting{w.Name, value})
		}
	}
	return out
}

// Expected returns what an operator with these settings expects of every operator, itself included. Flags do not
// matter once parameters in force have replaced them.
func (s Settings) Expected(inForce Settings) (out Settings) {
	for _, own := range s {
		agreed, replaced := inForce.Get(own.Name)
		switch {
		case own.Name == LagoonBundle && replaced && agreed != common.Hash{}.Hex():
			out = append(out, Setting{own.Name, agreed})
		case own.Name == LagoonBundle || !replaced:
			out = append(out, own)
		}
	}
	return out
}

func (s Settings) String() string {
	parts := make([]string, len(s))
	for i, setting := range s {
		parts[i] = setting.Name + "=" + setting.Value
	}
	return strings.Join(parts, " ")
}

// Fingerprint hashes the JSON form of a configuration. Spacing, the order of members, and members that are null or false
// do not count, so that it stays the same when a release learns of a fork that is not scheduled.
func Fingerprint(config any) (common.Hash, error) {
	text, err := json.Marshal(config)
	if err != nil {
		return common.Hash{}, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return common.Hash{}, err
	}
	dropUnset(v)
	text, err = json.Marshal(v)
	return crypto.Keccak256Hash(text), err
}

func dropUnset(v any) {
	switch v := v.(type) {
	case map[string]any:
		for name, member := range v {
			if member == nil || member == any(false) {
				delete(v, name)
			}
			dropUnset(member)
		}
	case []any:
		for _, element := range v {
			dropUnset(element)
		}
	}
}
