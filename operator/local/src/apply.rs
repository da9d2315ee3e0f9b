//! Brings a local cluster to what the manifests ask for, by the operator's own plans.
//!
//! Each resource is looked at, planned and carried out by itself; one that is refused stops no
//! other. Nothing is deleted: what left the manifests stays, as when a manifest is no longer applied.
//!
//! No status is kept between runs, so an edit looks like drift and like an adoption. A resource whose policies
//! forbid either change leaves an existing object as it is.

use std::collections::BTreeSet;
use std::io::Write;
use std::time::Duration;

use api::admin;
use api::client::{self, Admin};
use crds::exchange::Exchange;
use crds::policy::{AdoptionPolicy, DriftPolicy};
use crds::queue::Queue;
use crds::topic::Topic;
use kube::ResourceExt;
use operator::pki::{self, Authority};
use operator::plan::Facts;
use operator::plan::topic::Plan;
use operator::plan::{self, Refusal};
use operator::{Ownable, found, is_paused, queue, topic};
use tokio::time::{Instant, sleep};

use super::layout::Layout;
use super::manifest::{Document, Located, Manifests, Problem};
use super::private;
use super::report::Report;

mod archive;
mod group;
mod link;
mod owner;
mod registry;
mod user;

/// Pause before a request is sent again that found no controller or no broker.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// Time after which a request is not sent again. One attempt may itself wait 20 s for a controller.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);
/// One wait for a change of the metadata while new replicas catch up.
const REPLICAS_POLL: Duration = Duration::from_secs(5);

/// Why one resource is not as asked.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    Refused(Vec<Refusal>),
    #[error(transparent)]
    Admin(#[from] client::Error),
    #[error(transparent)]
    File(#[from] private::Error),
    #[error(transparent)]
    Certificate(#[from] pki::Error),
    #[error("{0}; give the Restore another name for another attempt")]
    Restore(String),
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(vec![refusal])
    }
}

/// Applies everything; the problems carry the lines of the manifests.
pub(super) async fn apply(
    admin: &Admin,
    manifests: &Manifests,
    layout: &Layout,
    authority: Option<&Authority>,
    report: &mut Report<impl Write>,
) -> Result<Vec<Problem>, super::Error> {
    let brokers = usize::from(layout.brokers);
    let mut run = Run {
        admin,
        layout,
        authority,
        report,
        problems: Vec::new(),
        claims: owner::Claims::default(),
        new_exchanges: Vec::new(),
    };
    if let Some(Located { resource, .. }) = &manifests.cluster {
        let detail = format!("{brokers} brokers");
        run.report
            .row("BrokerCluster", &resource.name_any(), "serving", &detail);
    }
    // First, so that a Topic or a Queue of the new name adopts the restored object.
    for restore in &manifests.restores {
        let result = run.restore(&restore.resource).await;
        run.show(
            "Restore",
            &restore.document,
            &restore.resource.name_any(),
            result,
        );
    }
    for schema in manifests.schemas_in_order() {
        match manifests.schema_declaration(schema) {
            Ok(spec) => {
                let result = run.schema(&schema.resource, &spec).await;
                run.tell("Schema", schema, &schema.resource.name_any(), result);
            }
            Err(problem) => run.problems.push(problem),
        }
    }
    for topic in &manifests.topics {
        let result = run.topic(&topic.resource, brokers).await;
        run.tell("Topic", topic, &topic.resource.name_any(), result);
    }
    for queue in &manifests.queues {
        let result = run.queue(&queue.resource).await;
        run.tell("Queue", queue, &queue.resource.name_any(), result);
    }
    run.declare_exchanges(&manifests.exchanges).await;
    for exchange in &manifests.exchanges {
        let result = run.exchange(&exchange.resource).await;
        run.tell("Exchange", exchange, &exchange.resource.name_any(), result);
    }
    for contract in &manifests.contracts {
        let result = run.contract(&contract.resource).await;
        run.tell(
            "EventContract",
            contract,
            &contract.resource.name_any(),
            result,
        );
    }
    for group in &manifests.groups {
        let result = run.group(&group.resource).await;
        run.tell("ConsumerGroup", group, &group.resource.name_any(), result);
    }
    for user in &manifests.users {
        match manifests.given_password(user) {
            Ok(given) => {
                let result = run.user(&user.resource, given).await;
                run.tell("User", user, &user.resource.name_any(), result);
            }
            Err(problem) => run.problems.push(problem),
        }
    }
    for link in &manifests.links {
        match manifests.link_credentials(link) {
            Ok(credentials) => {
                let result = Box::pin(run.link(&link.resource, credentials)).await;
                run.show("Link", &link.document, &link.resource.name_any(), result);
            }
            Err(problem) => run.problems.push(problem),
        }
    }
    for backup in &manifests.backups {
        let result = run.backup(&backup.resource).await;
        run.show(
            "Backup",
            &backup.document,
            &backup.resource.name_any(),
            result,
        );
    }
    let made = run.administrator().await;
    made.map_err(|failure| super::Error::Administrator(failure.to_string()))?;
    if run.problems.is_empty() {
        run.claims.record(admin).await?;
    }
    Ok(run.problems)
}

struct Run<'a, W> {
    admin: &'a Admin,
    layout: &'a Layout,
    /// The CA of a cluster with TLS.
    authority: Option<&'a Authority>,
    report: &'a mut Report<W>,
    problems: Vec<Problem>,
    claims: owner::Claims,
    /// Virtual host and name of each exchange that this run has declared.
    new_exchanges: Vec<(String, String)>,
}

/// Result and detail of a row.
type Row = (&'static str, String);

impl<W: Write> Run<'_, W> {
    fn tell<K: Ownable>(
        &mut self,
        kind: &str,
        located: &Located<K>,
        name: &str,
        result: Result<Row, Failure>,
    ) {
        if let Ok((word, _)) = &result {
            self.claims.add(located, word);
        }
        self.show(kind, &located.document, name, result);
    }

    fn show(&mut self, kind: &str, document: &Document, name: &str, result: Result<Row, Failure>) {
        let failure = match result {
            Ok((result, detail)) => return self.report.row(kind, name, result, &detail),
            Err(failure) => failure,
        };
        self.report.row(kind, name, "refused", &failure.to_string());
        match failure {
            Failure::Refused(refusals) => {
                let problem =
                    |r: Refusal| document.problem(&format!("spec.{}", r.field), r.message);
                self.problems.extend(refusals.into_iter().map(problem));
            }
            other => self.problems.push(document.problem("", other.to_string())),
        }
    }

    async fn topic(&self, topic: &Topic, brokers: usize) -> Result<Row, Failure> {
        if is_paused(topic) {
            return Ok(paused());
        }
        let (name, spec, facts) = (topic.broker_name(), &topic.spec, Facts { brokers });
        let observed = found(retry(|| self.admin.topic(name)).await)?;
        match plan::topic::plan(spec, observed.as_ref(), &facts, &[])? {
            Plan::Create(creation) => {
                let made = retry(|| self.admin.declare_topic(name, &creation)).await?;
                if let Some(refusal) = plan::topic::untiered(spec, &made.object) {
                    return Err(refusal.into());
                }
                return Ok(("created", shape(&made.object)));
            }
            Plan::Alter(plan) => {
                if let Some(row) =
                    protected(spec.adoption_policy, spec.drift_policy, &plan.changes())
                {
                    return Ok(row);
                }
            }
        }
        let alter = || async {
            let mut topic = self.admin.topic(name).await?;
            let altered = topic::alter::run(self.admin, spec, &mut topic, &facts, &[]).await?;
            Ok((topic, altered))
        };
        let (mut changes, mut index) = (Vec::new(), 0);
        let deadline = Instant::now() + RETRY_TIMEOUT;
        loop {
            let (topic, altered) = retry(alter).await?;
            changes.extend(altered.changes);
            let grown = altered.grown_from;
            changes
                .extend(grown.map(|from| plan::topic::split_warning(from, topic.partitions.len())));
            if altered.is_partial && Instant::now() < deadline {
                index = retry(|| self.admin.changes(index, REPLICAS_POLL))
                    .await?
                    .index;
                continue;
            }
            if altered.is_partial {
                changes.push(
                    "minInSync waits for the new replicas and is set at the next start".to_owned(),
                );
            }
            return altered_row(shape(&topic), &changes, altered.refusals);
        }
    }

    async fn queue(&self, queue: &Queue) -> Result<Row, Failure> {
        if is_paused(queue) {
            return Ok(paused());
        }
        let (vhost, name, spec) = (queue.spec.vhost.as_str(), queue.broker_name(), &queue.spec);
        self.vhost(vhost).await?;
        let Some(observed) = found(retry(|| self.admin.queue(vhost, name)).await)? else {
            let spec = plan::queue::declaration(spec);
            let made = retry(|| self.admin.put_queue(vhost, name, &spec)).await?;
            return Ok(("created", place(&made.object)));
        };
        let changes = plan::queue::alteration(spec, &observed, &[]).changes;
        if let Some(row) = protected(spec.adoption_policy, spec.drift_policy, &changes) {
            return Ok(row);
        }
        let alter = || async {
            let mut queue = observed.clone();
            queue::alter::run(self.admin, spec, &mut queue, &[]).await
        };
        let altered = retry(alter).await?;
        let state = place(&observed) + plan::queue::type_advice(spec, &observed);
        altered_row(state, &altered.changes, altered.refusals)
    }

    /// First all exchanges, then their bindings: one may be bound to another that comes later.
    async fn declare_exchanges(&mut self, exchanges: &[Located<Exchange>]) {
        for Located { resource, .. } in exchanges.iter().filter(|e| !is_paused(&e.resource)) {
            let (vhost, name) = (resource.spec.vhost.as_str(), resource.broker_name());
            let declared = async {
                self.vhost(vhost).await?;
                if found(retry(|| self.admin.exchange(vhost, name)).await)?.is_none() {
                    let spec = plan::exchange::declaration(&resource.spec);
                    retry(|| self.admin.put_exchange(vhost, name, &spec)).await?;
                    return Ok(true);
                }
                Ok::<bool, client::Error>(false)
            };
            match declared.await {
                Ok(true) => self.new_exchanges.push((vhost.to_owned(), name.to_owned())),
                Ok(false) => {}
                // Told with its row: planning it again meets the same error.
                Err(error) => tracing::debug!(exchange = name, %error, "exchange not declared"),
            }
        }
    }

    async fn exchange(&self, exchange: &Exchange) -> Result<Row, Failure> {
        if is_paused(exchange) {
            return Ok(paused());
        }
        let (vhost, name) = (exchange.spec.vhost.as_str(), exchange.broker_name());
        let observed = found(retry(|| self.admin.exchange(vhost, name)).await)?;
        let there = self.destinations(vhost).await?;
        let exists = |d: &admin::Destination| there.contains(d);
        let plan = plan::exchange::plan(&exchange.spec, observed.as_ref(), &[], &exists)?;
        let (adoption, drift) = (exchange.spec.adoption_policy, exchange.spec.drift_policy);
        let is_new = self
            .new_exchanges
            .contains(&(vhost.to_owned(), name.to_owned()));
        if observed.is_some()
            && !is_new
            && let Some(row) = protected(adoption, drift, &plan.changes())
        {
            return Ok(row);
        }
        if let Some(spec) = &plan.declare {
            retry(|| self.admin.put_exchange(vhost, name, spec)).await?;
        }
        for binding in &plan.bind {
            retry(|| self.admin.bind(vhost, name, binding)).await?;
        }
        for binding in &plan.unbind {
            retry(|| self.admin.unbind(vhost, name, binding)).await?;
        }
        let kind = format!("{:?}", exchange.spec.type_).to_lowercase();
        let bound = exchange.spec.bindings.len() - plan.waiting.len();
        let mut detail = format!("{kind}, {bound} bound");
        if !plan.waiting.is_empty() {
            let waiting = plan.waiting.join(", ");
            detail.push_str(&format!("; no destination yet for {waiting}"));
        }
        let result = if plan.is_nothing() {
            "unchanged"
        } else {
            "applied"
        };
        Ok((result, detail))
    }

    async fn destinations(&self, vhost: &str) -> Result<BTreeSet<admin::Destination>, Failure> {
        let queues = retry(|| self.admin.queues(vhost)).await?;
        let exchanges = retry(|| self.admin.exchanges(vhost)).await?;
        let queues = queues
            .into_iter()
            .map(|q| admin::Destination::Queue(q.name));
        let exchanges = exchanges
            .into_iter()
            .map(|e| admin::Destination::Exchange(e.name));
        Ok(queues.chain(exchanges).collect())
    }

    async fn vhost(&self, vhost: &str) -> Result<(), client::Error> {
        if vhost == "/" {
            return Ok(());
        }
        retry(|| self.admin.put_vhost(vhost)).await
    }
}

/// Every request of the admin API may be sent again.
async fn retry<T, F>(mut request: impl FnMut() -> F) -> Result<T, client::Error>
where
    F: Future<Output = Result<T, client::Error>>,
{
    let deadline = Instant::now() + RETRY_TIMEOUT;
    loop {
        match request().await {
            Err(error) if error.is_transient() && Instant::now() < deadline => {
                sleep(RETRY_PAUSE).await;
            }
            result => return result,
        }
    }
}

fn paused() -> Row {
    (
        "paused",
        format!("the annotation {} is set", crds::condition::PAUSE),
    )
}

/// The row of an existing object that differs, if the resource's policies forbid changing it.
fn protected(
    adoption: Option<AdoptionPolicy>,
    drift: Option<DriftPolicy>,
    changes: &[String],
) -> Option<Row> {
    let field = match (adoption, drift) {
        _ if changes.is_empty() => return None,
        (Some(AdoptionPolicy::AdoptIfIdentical | AdoptionPolicy::Fail), _) => "adoptionPolicy",
        (_, Some(DriftPolicy::Report)) => "driftPolicy",
        _ => return None,
    };
    Some((
        "differs",
        format!(
            "{}; not changed because of spec.{field}",
            changes.join(", ")
        ),
    ))
}

fn altered_row(state: String, changes: &[String], refusals: Vec<Refusal>) -> Result<Row, Failure> {
    match changes {
        _ if !refusals.is_empty() => Err(Failure::Refused(refusals)),
        [] => Ok(("unchanged", state)),
        _ => Ok(("altered", format!("{state}; {}", changes.join("; ")))),
    }
}

fn shape(topic: &admin::Topic) -> String {
    let replicas = plan::topic::target_factor(topic);
    format!("{} partitions, {replicas} replicas", topic.partitions.len())
}

fn place(queue: &admin::Queue) -> String {
    let kind = format!("{:?}", queue.kind).to_lowercase();
    let members: Vec<String> = queue.members.iter().map(ToString::to_string).collect();
    format!("{kind}, on broker {}", members.join(", "))
}

#[cfg(test)]
mod tests {
    use api::admin::{ErrorBody, ErrorCode};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn slow_refusals_are_tried_for_a_minute() {
        let mut attempts = 0;
        let result: Result<(), _> = retry(|| {
            attempts += 1;
            async {
                sleep(Duration::from_secs(20)).await;
                Err(client::Error::Refused {
                    status: 503,
                    body: ErrorBody {
                        code: ErrorCode::Unavailable,
                        message: "no controller".to_owned(),
                        field: None,
                    },
                })
            }
        })
        .await;
        assert!(result.is_err());
        assert_eq!(attempts, 3);
    }
}
