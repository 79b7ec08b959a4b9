"""Counters for services whose number of tasks changes by itself: jobs and autoscaled services."""

from __future__ import annotations

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.swarm import SwarmCluster


def collect_service_counters(swarm: SwarmCluster) -> dict[str, dict[str, float | None]]:
    """Return the current counters of all jobs and autoscaled services.

    Returns:
        Counters by service name. A job has `completed` and `failed` tasks in its current
        iteration, and `finished_at_s`, which is None until it completes. An autoscaled service has
        `replicas_mean`, `replicas_max` and `decisions` for the measured period. A service whose
        tasks were restarted has `restarts`.
    """
    counters: dict[str, dict[str, float | None]] = {}
    for name, service in swarm.store.services.items():
        if service.spec.is_job:
            job = service.job
            at_s = None if job.completed_at_ps is None else job.completed_at_ps / PS_PER_S
            counters[name] = {
                "completed": job.completed_task_count,
                "failed": job.failed_task_count,
                "finished_at_s": at_s,
            }
        elif service.spec.autoscale is not None:
            duration_ps = swarm.scenario.duration
            steps = [step for step in swarm.autoscaler.decisions if step.service == name]
            edges_ps = [0, *(step.at_ps for step in steps), duration_ps]
            replicas = [swarm.scenario.services[name].replicas, *(step.replicas for step in steps)]
            replica_ps = sum(n * (edges_ps[k + 1] - edges_ps[k]) for k, n in enumerate(replicas))
            counters[name] = {
                "replicas_mean": replica_ps / duration_ps,
                "replicas_max": max(replicas),
                "decisions": len(steps),
            }
        if restarts := service.restart_count:
            counters.setdefault(name, {})["restarts"] = restarts
    return counters
