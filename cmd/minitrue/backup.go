package main

import (
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/minitrue/minitrue/cmd/internal/backup"
)

// wireBackups creates the scheduler, if the configuration asks for backups.
func (g *graph) wireBackups(f *flags, log *slog.Logger, reg prometheus.Registerer) {
	if f.config.Backup == nil {
		return
	}
	g.backups = backup.NewScheduler(*f.config.Backup, backup.Node{Dir: f.DataDir, Snapshot: g.store.Snapshot, Part: g.node.BackupPart, Logger: log})
	promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "minitrue_backup_late_seconds", Help: "How long a backup or a trial restore has been due; 0 if none is.",
	}, func() float64 { return max(0, time.Since(g.backupDue()).Seconds()) })
}

// backupDue returns when the next backup or trial restore is due. It is zero without a schedule.
func (g *graph) backupDue() time.Time {
	if g.backups == nil {
		return time.Time{}
	}
	s := g.backups.Status()
	return slices.MinFunc([]time.Time{s.Backup.Due, s.Trial.Due}, time.Time.Compare)
}
