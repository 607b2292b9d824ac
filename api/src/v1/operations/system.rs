//! `/api/v1/system`: the status of actors, circuit breakers, pools and queues. Also fault
//! injection, if it is enabled.

use std::sync::atomic::Ordering;

use actix_web::web;
use actors::admission::GateStatus;
use actors::breaker::BreakerState;
use actors::calibration::{self, CalibrationReport};
use actors::pool::{PoolKind, PoolReport};
use actors::scheduler::{GetSchedulerReport, SchedulerReport};
use cluster::broker::BrokerState;
use gavel_server::amqp::Gateway;
use gavel_server::system::System;
use gavel_service::operations::cluster_status::{AbsentMember, ClusterStatus, MemberView};
use gavel_service::operations::running::RunningView;
use gavel_service::views::times;
use gavel_service::{Scope, StoreView};
use serde::{Deserialize, Serialize};
use supervision::jobs::TaskStatus;
use supervision::{ActorStatus, PanicPlace};
use utoipa::ToSchema;

use crate::error::{ApiError, Code};
use crate::middleware::bodies::Json;
use crate::middleware::identity::Authenticated;

/// The status of the server.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SystemView {
    version: &'static str,
    uptime_ms: f64,
    draining: bool,
    /// Long-lived actors and threads by name; children by kind.
    actors: Vec<ActorStatus>,
    /// The background tasks that work in passes, by name.
    tasks: Vec<TaskStatus>,
    /// The state of admission control and its circuit breakers.
    admission: GateStatus,
    pools: Vec<PoolView>,
    queue: QueueView,
    /// Judgements in progress: those of this process, oldest first, then those of other judgehosts.
    running: Vec<RunningView>,
    jobs: JobsView,
    sessions: usize,
    store: StoreView,
    /// The speed of each judgehost.
    calibration: Vec<CalibrationReport>,
    /// Why environments are off on a single server, with the commands that rebuild them.
    #[serde(skip_serializing_if = "Option::is_none")]
    environment_faults: Option<Vec<String>>,
    /// The cluster that this process is part of.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<ClusterView>,
}

/// A pool.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PoolView {
    kind: &'static str,
    #[serde(rename = "wall")]
    backend: &'static str,
    /// The maximum number of concurrent programs.
    slots: usize,
    /// Slots that are kept ready now.
    live: usize,
    /// Idle sandboxes that are ready for use.
    spares: usize,
    busy: usize,
    waiting: usize,
    /// The maximum total memory of the pool's programs.
    memory_budget_bytes: u64,
    /// The memory reserved for running programs.
    memory_used_bytes: u64,
    /// The slowdown factor of the pool's sandbox backend.
    time_factor: f64,
    /// How long the last sandbox took to create.
    #[serde(skip_serializing_if = "Option::is_none")]
    cold_start_ms: Option<f64>,
    /// The circuit breaker of the sandbox backend.
    breaker: BreakerState,
}

/// The numbers of queued jobs by priority.
#[derive(Serialize, ToSchema)]
pub(crate) struct QueueView {
    high: usize,
    normal: usize,
    low: usize,
    total: usize,
}

/// Job counts since the server started.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct JobsView {
    settled: u64,
    retried: u64,
    given_up: u64,
}

/// The cluster, as this gateway sees it.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ClusterView {
    /// The name of this gateway.
    name: String,
    /// The broker's state: `up`, `blocked` (not accepting messages) or `down`.
    broker: &'static str,
    /// The reason why the broker is not up.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// Whether this gateway is the leader.
    leads: bool,
    /// The time since this gateway was last caught up with the stream. Absent until it first
    /// catches up.
    #[serde(skip_serializing_if = "Option::is_none")]
    lag_ms: Option<f64>,
    /// Gateways and judgehosts that have announced themselves recently.
    members: Vec<MemberView>,
    /// Known gateways and drained judgehosts that have not.
    absent: Vec<AbsentMember>,
    /// What an operator should look at, such as a wrong secret or a duplicate name.
    warnings: Vec<String>,
}

/// Returns the status of the server and its cluster.
#[utoipa::path(get, path = "/api/v1/system", operation_id = "read_system", tag = "system", responses((status = 200, body = SystemView)))]
pub(crate) async fn read(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
) -> Result<web::Json<SystemView>, ApiError> {
    let (store, admission) = system.service().store_and_admission_status(&caller)?;
    let members = system.service().cluster_status(&caller)?;
    let environment_faults = system.service().environments().own_faults(&caller)?;
    let report = match system.judging() {
        Some(half) => half
            .scheduler
            .send(GetSchedulerReport)
            .await
            .map_err(|error| ApiError::internal("ask the scheduler", &error))?,
        None => SchedulerReport::default(),
    };
    let SchedulerReport {
        pools,
        running,
        waiting,
        counts,
        ..
    } = report;
    let running = system
        .service()
        .running_jobs(&caller, running, &members)
        .await?;
    Ok(web::Json(SystemView {
        version: env!("CARGO_PKG_VERSION"),
        uptime_ms: times::millis(system.since.elapsed()),
        draining: system.is_draining(),
        actors: system.supervision.registry().snapshot(),
        tasks: system.supervision.jobs().snapshot(),
        admission,
        pools: pools.into_iter().map(pool).collect(),
        queue: QueueView {
            high: waiting.high,
            normal: waiting.normal,
            low: waiting.low,
            total: waiting.total(),
        },
        running,
        jobs: JobsView {
            settled: counts.settled,
            retried: counts.retried,
            given_up: counts.given_up,
        },
        sessions: system.open_sessions.load(Ordering::Relaxed),
        store,
        environment_faults: Some(environment_faults).filter(|faults| !faults.is_empty()),
        calibration: calibration_reports(&system),
        cluster: system.gateway().map(|it| cluster_view(it, members)),
    }))
}

fn calibration_reports(system: &System) -> Vec<CalibrationReport> {
    let own = || {
        let half = system.judging()?;
        Some((
            half.environment.judgehost.clone(),
            half.calibrations.latest()?,
        ))
    };
    calibration::compare_judgehost_speeds(match system.gateway() {
        Some(gateway) => gateway.link.members.calibrations(),
        None => Vec::from_iter(own()),
    })
}

fn cluster_view(gateway: &Gateway, status: ClusterStatus) -> ClusterView {
    let (broker, reason) = match gateway.link.broker.state().borrow().clone() {
        BrokerState::Up => ("up", None),
        BrokerState::Blocked { reason } => ("blocked", Some(reason)),
        BrokerState::Down { reason } => ("down", Some(reason)),
    };
    ClusterView {
        name: gateway.link.name.clone(),
        broker,
        reason,
        leads: gateway.is_leader(),
        lag_ms: gateway.log.lag().map(times::millis),
        members: status.members,
        absent: status.absent,
        warnings: status.warnings,
    }
}

fn pool(report: PoolReport) -> PoolView {
    PoolView {
        kind: report.kind.name(),
        backend: report.backend,
        slots: report.slots,
        live: report.live,
        spares: report.spares,
        memory_budget_bytes: report.memory_budget_bytes,
        memory_used_bytes: report.memory_used_bytes,
        time_factor: report.time_factor,
        cold_start_ms: report.cold_start.map(times::millis),
        busy: report.busy,
        waiting: report.waiting,
        breaker: report.breaker,
    }
}

/// A fault to inject.
#[derive(Deserialize)]
#[serde(untagged)]
pub(crate) enum Fault {
    /// A panic.
    Panic {
        /// The name or kind of an actor, as in the list of actors.
        actor: String,
        place: Place,
    },
    /// A failing sandbox backend.
    Backend {
        /// The kind of its pool.
        pool: PoolKind,
        /// The number of upcoming sandbox creations that fail.
        failures: u64,
    },
    /// A pass of a background task. The response is sent when it has ended.
    Pass {
        /// The name of the task.
        task: String,
        /// Whether the passes fail until the next such request.
        #[serde(default)]
        fails: bool,
    },
}

/// Where an actor panics.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Place {
    Handler,
    Spawned,
}

/// The result of an injection.
#[derive(Serialize)]
pub(crate) struct Planted {
    /// Whether the target exists.
    hit: bool,
}

/// Makes an actor panic, a sandbox backend fail or a background task run. Returns 404 unless
/// `debug.faults` is on.
pub(crate) async fn plant(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    fault: Json<Fault>,
) -> Result<web::Json<Planted>, ApiError> {
    if !system.supervision.faults().is_on() {
        return Err(ApiError::new(
            Code::NotFound,
            "there is nothing at this address",
        ));
    }
    caller.require_operator(Scope::Admin)?;
    let hit = match &fault.0 {
        Fault::Panic { actor, place } => {
            let place = match place {
                Place::Handler => PanicPlace::Handler,
                Place::Spawned => PanicPlace::Spawned,
            };
            system.supervision.inject_panic(actor, place)
        }
        Fault::Backend { pool, failures } => {
            let pool = system.judging().and_then(|half| half.pools.get(*pool));
            pool.inspect(|pool| pool.inject_failures(*failures))
                .is_some()
        }
        Fault::Pass { task, fails } => system.supervision.jobs().run_pass(task, *fails).await,
    };
    Ok(web::Json(Planted { hit }))
}
