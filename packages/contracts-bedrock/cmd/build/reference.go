package main

import (
	"context"
	"os"
	"path/filepath"
)

// reference has forge write the NatSpec of our contracts as Markdown, and copies that to dir, which must not have it yet.
func (b *builder) reference(ctx context.Context, in *inputs, dir string) error {
	npm, err := b.installTools(ctx)
	if err != nil {
		return err
	}
	tokenBridge, err := moduleDir(ctx, in.tokenBridge)
	if err != nil {
		return err
	}
	project := filepath.Join(b.work, "reference")
	if err := b.layOutOwn(project, tokenBridge, npm, ownConfig); err != nil {
		return err
	}
	if err := b.runForge(ctx, "forge doc", project, npm, "doc"); err != nil {
		return err
	}
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(project, "docs", "src", "token"))); err != nil {
		return err
	}
	return os.RemoveAll(project)
}
