//! Prints links and the reports of their actions.

use anyhow::{Result, ensure};
use api::admin::{Link, LinkFinding, LinkReport, LinkSpec, LinkState, Named};

use crate::output::{Format, Table, counted, data, done, duration, known, note, section};

/// A lag below this many seconds is shown with its tenths.
const PRECISE_SECONDS: f64 = 10.0;

pub(super) fn links(links: &[Link]) -> Table<6> {
    let mut table = Table::new(["NAME", "SOURCE", "STATE", "LAG", "COPIED", "REMAINING"]);
    for Link { name, spec, status } in links {
        table.row([
            name.clone(),
            source(spec),
            state(status.state).to_owned(),
            lag(status.lag_seconds),
            status.copied.to_string(),
            status.remaining.to_string(),
        ]);
    }
    table
}

pub(super) fn link(format: Format, link: &Link) -> Result<()> {
    if format != Format::Table {
        return data(format, link);
    }
    let status = &link.status;
    done(format, &(), &status.message)?;
    section(&links(std::slice::from_ref(link)))?;
    let kind = link.spec.rabbitmq.as_ref().map_or("TOPIC", |_| "VHOST");
    let mut table = Table::new([kind, "STATE", "LAG", "COPIED", "REMAINING", "PROBLEM"]);
    for member in &status.members {
        table.row([
            member.name.clone(),
            state(member.state).to_owned(),
            lag(member.lag_seconds),
            member.copied.to_string(),
            member.remaining.to_string(),
            known(member.problem.as_ref().map(|of| &of.message)),
        ]);
    }
    section(&table)?;
    findings(&status.findings)
}

/// # Errors
/// A finding is blocking. The report is printed first.
pub(super) fn report(format: Format, report: &LinkReport) -> Result<()> {
    if format == Format::Table {
        if let Some(source) = &report.source {
            done(format, &(), &format!("the source is {source}"))?;
        }
        if report.is_ok {
            done(format, &(), &report.message)?;
        }
        findings(&report.findings)?;
    } else {
        data(format, report)?;
    }
    ensure!(report.is_ok, "{}", report.message);
    Ok(())
}

fn findings(findings: &Named<LinkFinding>) -> Result<()> {
    let mut table = Table::new(["SEVERITY", "REASON", "SUBJECT", "MESSAGE"]);
    for finding in &findings.first {
        let severity = if finding.is_blocking {
            "blocking"
        } else {
            "warning"
        };
        table.row([
            severity.to_owned(),
            finding.reason.clone(),
            finding.subject.clone(),
            finding.message.clone(),
        ]);
    }
    section(&table)?;
    let further = findings.count.saturating_sub(findings.first.len());
    if further > 0 {
        let further = counted(further as u64, "further finding");
        note(&format!("not shown: {further}"));
    }
    Ok(())
}

fn source(spec: &LinkSpec) -> String {
    let kafka = spec.kafka.as_ref().map(|of| of.bootstrap.join(","));
    known(kafka.or_else(|| spec.rabbitmq.as_ref().map(|of| of.url.clone())))
}

fn state(state: LinkState) -> &'static str {
    match state {
        LinkState::Copying => "copying",
        LinkState::Following => "following",
        LinkState::Paused => "paused",
        LinkState::NeedsCredentials => "needs credentials",
        LinkState::Unreachable => "unreachable",
        LinkState::Stopped => "stopped",
        LinkState::Promoting => "promoting",
        LinkState::Promoted => "promoted",
        LinkState::Unknown => "unknown",
    }
}

fn lag(seconds: Option<f64>) -> String {
    known(seconds.map(|seconds| {
        if seconds < PRECISE_SECONDS {
            format!("{seconds:.1}s")
        } else {
            duration(seconds as i64)
        }
    }))
}
