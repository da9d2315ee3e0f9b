//! `millrace queue salvage`.

use api::admin::{SalvageOutcome, Salvaged};

use crate::output::{Table, known};

pub(super) fn table(salvaged: &Salvaged) -> Table<5> {
    let mut table = Table::new(["POSITIONS", "BYTES", "AFTER MS", "BEFORE MS", "ORIGINAL"]);
    for range in &salvaged.damaged {
        table.row([
            format!("{}..{}", range.from, range.to),
            range.bytes.to_string(),
            known(range.after_ms),
            known(range.before_ms),
            range.original.clone(),
        ]);
    }
    table
}

pub(super) fn summary(name: &str, salvaged: &Salvaged) -> String {
    let state = match salvaged.outcome {
        SalvageOutcome::InService => {
            return format!("queue '{name}' is in service; nothing was changed");
        }
        SalvageOutcome::Salvaged => "is in service again",
        SalvageOutcome::SalvagedEarlier => "was salvaged earlier",
    };
    let lost = match (salvaged.lost_min, salvaged.lost_max) {
        (min, max) if min == max => min.to_string(),
        (0, max) => format!("at most {max}"),
        (min, max) => format!("{min} to {max}"),
    };
    format!(
        "queue '{name}' {state}: {} messages kept, {lost} lost; messages whose acknowledgement was damaged may be delivered again",
        salvaged.kept
    )
}
