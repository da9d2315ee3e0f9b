use std::time::Duration;

use machine::metadata::command::Command;
use machine::metadata::feature::Levels;
use machine::metadata::image::Image;
use machine::metadata::link::LEVEL;
use tempfile::TempDir;
use tokio_util::sync::DropGuard;
use uuid::Uuid;

use super::*;

mod connections;
mod keys;

/// Only a bound for a test that would otherwise hang.
const LONG: Duration = Duration::from_secs(30);

/// An image in which the brokers 0 to `count - 1` are registered.
fn image(count: i32) -> Image {
    let mut image = Image::genesis();
    image.level = LEVEL;
    for id in 0..count {
        let register = Command::RegisterBroker {
            id: BrokerId(id),
            incarnation: Uuid::new_v4(),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            last_life: None,
            levels: Levels::BUILD,
        };
        image.apply(register, 0, image.index + 1);
    }
    image
}

struct Broker {
    outbound: Outbound,
    metadata: metadata::Handle,
    telemetry: Telemetry,
    _stop: DropGuard,
}

impl Broker {
    fn start(disk: &TempDir, mesh: &Mesh, image: Image, allow: &str) -> Self {
        let metadata = metadata::Handle::in_memory(mesh.this_broker(), image);
        let parts = Parts {
            allow: allow.to_owned(),
            directory: disk.path().to_owned(),
            metadata: metadata.clone(),
            mesh: mesh.clone(),
        };
        let (telemetry, stop) = (Telemetry::default(), CancellationToken::new());
        let (outbound, sharing) = Outbound::start(parts, &telemetry, stop.clone());
        tokio::spawn(sharing);
        Self {
            outbound,
            metadata,
            telemetry,
            _stop: stop.drop_guard(),
        }
    }

    fn alone(disk: &TempDir, allow: &str) -> Self {
        Self::start(disk, &Mesh::alone(BrokerId(0)), image(1), allow)
    }
}

#[tokio::test]
async fn a_link_has_a_lag_only_between_its_first_copy_and_its_promotion() {
    use api::admin::{LinkMember, LinkState, LinkStatus};

    let broker = Broker::alone(&TempDir::new().unwrap(), "");
    let metrics = broker.outbound.metrics();
    let has = |line: &str| broker.telemetry.encode().contains(line);
    let mut status = LinkStatus::default();
    metrics.set("old", &status);
    assert!(!has("millrace_link_lag_seconds{"));

    status.lag_seconds = Some(1.5);
    status.members.push(LinkMember {
        state: LinkState::Stopped,
        ..LinkMember::default()
    });
    metrics.set("old", &status);
    assert!(has("millrace_link_lag_seconds{link=\"old\"} 1.5"));
    assert!(has("millrace_link_stopped{link=\"old\"} 1"));

    status.state = LinkState::Promoted;
    metrics.set("old", &status);
    assert!(!has("millrace_link_lag_seconds{"));
    metrics.remove("old");
    assert!(!has("link=\"old\""));
}
