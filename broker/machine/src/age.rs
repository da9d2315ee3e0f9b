//! Ages in the arguments of queues and consumers.

/// Milliseconds of an age as RabbitMQ writes it: a number above 0 and one of `Y M D h m s`.
pub fn age_ms(text: &str) -> Option<i64> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = text.split_at_checked(digits)?;
    let number: i64 = number.parse().ok().filter(|number| *number > 0)?;
    let seconds = match unit {
        "s" => 1,
        "m" => 60,
        "h" => 3_600,
        "D" => 86_400,
        "M" => 30 * 86_400,
        "Y" => 365 * 86_400,
        _ => return None,
    };
    number.checked_mul(seconds * 1_000)
}
