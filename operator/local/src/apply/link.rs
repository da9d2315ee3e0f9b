//! Links of a local cluster.

use std::io::Write;

use api::admin::{self, LinkCredentials, LinkRequest, LinkSelection, LinkState, Outcome};
use crds::link::{Action, Link};
use kube::ResourceExt;
use operator::plan::link::{cut_over, report};
use operator::{is_paused, plan};
use tokio::time::{Instant, sleep};

use super::{Failure, RETRY_PAUSE, RETRY_TIMEOUT, Row, Run, paused, retry};

impl<W: Write> Run<'_, W> {
    /// A source that is away and a refused cut-over do not fail the start, because the cluster must run to catch up.
    pub(super) async fn link(
        &self,
        link: &Link,
        credentials: LinkCredentials,
    ) -> Result<Row, Failure> {
        if is_paused(link) {
            return Ok(paused());
        }
        let name = link.name_any();
        let request = LinkRequest {
            spec: plan::link::spec(&link.spec),
            credentials: Some(credentials),
        };
        let word = match retry(|| self.admin.put_link(&name, &request))
            .await?
            .outcome
        {
            Outcome::Created => "created",
            Outcome::Unchanged => "unchanged",
            _ => "altered",
        };
        let mut seen = match link.spec.paused {
            true => retry(|| self.admin.pause_link(&name)).await?.status,
            false => retry(|| self.admin.resume_link(&name)).await?.status,
        };
        let mut told = Vec::new();
        for action in [Action::FailOver, Action::Promote] {
            told.extend(self.cut_over(link, action, &mut seen).await?);
        }
        told.push(seen.message);
        Ok((word, told.join(" ")))
    }

    /// Makes at most one attempt. Returns its outcome, and updates `seen`.
    async fn cut_over(
        &self,
        link: &Link,
        action: Action,
        seen: &mut admin::LinkStatus,
    ) -> Result<Option<String>, Failure> {
        let (name, mut spec) = (link.name_any(), link.spec.clone());
        match action {
            Action::FailOver => spec.promote.clear(),
            Action::Promote => spec.fail_over.clear(),
        }
        let deadline = Instant::now() + RETRY_TIMEOUT;
        let due = loop {
            let due = cut_over::due(&spec, &[], seen);
            let is_open = due.is_some() || cut_over::unmatched(&spec, &[], &seen.members).is_some();
            let is_starting = matches!(seen.state, LinkState::Copying | LinkState::Unknown);
            match due.filter(|due| due.is_possible) {
                Some(due) => break due,
                None if !is_open => return Ok(None),
                None if is_starting && Instant::now() < deadline => sleep(RETRY_PAUSE).await,
                None => return Ok(Some("Not all of the cut-over can be tried yet.".to_owned())),
            }
            *seen = retry(|| self.admin.link(&name)).await?.status;
        };
        let selection = LinkSelection { names: due.names };
        let answer = match action {
            Action::Promote => retry(|| self.admin.promote_link(&name, &selection)).await?,
            Action::FailOver => retry(|| self.admin.fail_over_link(&name, &selection)).await?,
        };
        *seen = retry(|| self.admin.link(&name)).await?.status;
        let findings = report::findings(&answer.findings.first);
        Ok(Some(report::with_blocker(&answer.message, &findings)))
    }
}
