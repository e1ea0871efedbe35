//! Values that fit, and those that are made to.

use super::*;

fn fit(room: ColumnLimit, strict: bool, value: impl Into<Value>) -> Result<Value, u16> {
    let fit = Fit {
        room,
        strict,
        no_zero_date: strict,
        no_zero_in_date: strict,
        zero_generates: false,
        for_null: None,
        column: "c".into(),
    };
    assert_eq!(Fit::parse(&fit.print()), Some(fit.clone()));
    fit.apply(value.into()).map_err(|misfit| misfit.number)
}

#[test]
fn without_strict_mode_values_are_made_to_fit() {
    let tiny = || ColumnLimit::Integer(-128, 127);
    assert_eq!(fit(tiny(), false, "300"), Ok(Value::Integer(127)));
    assert_eq!(fit(tiny(), false, "12abc"), Ok(Value::Integer(12)));
    assert_eq!(fit(tiny(), false, 2.5), Ok(Value::Integer(3)));
    assert_eq!(
        fit(ColumnLimit::Bits(7), false, "\u{5}"),
        Ok(Value::Integer(5))
    );
    assert_eq!(
        fit(ColumnLimit::Letters(3), false, "äbcd"),
        Ok(Value::from("äbc"))
    );
    assert_eq!(fit(ColumnLimit::Text(2), false, "aé"), Ok(Value::from("a")));
    assert_eq!(
        fit(ColumnLimit::Moment(0), false, "2024-1-2"),
        Ok(Value::from("2024-01-02 00:00:00"))
    );
    assert_eq!(
        fit(ColumnLimit::Date, false, "2024-02-30"),
        Ok(Value::from("0000-00-00"))
    );
    assert_eq!(
        fit(ColumnLimit::Decimal(5, 2, true), false, "12.345"),
        Ok(Value::Real(12.35))
    );
    assert_eq!(
        fit(ColumnLimit::Enum(vec!["Red".into()]), false, "blue"),
        Ok(Value::from(""))
    );
}

#[test]
fn in_strict_mode_they_are_refused_with_mysqls_numbers() {
    assert_eq!(fit(ColumnLimit::Integer(-128, 127), true, 300), Err(1264));
    assert_eq!(fit(ColumnLimit::Integer(-128, 127), true, "abc"), Err(1366));
    assert_eq!(
        fit(ColumnLimit::Integer(-128, 127), true, "12abc"),
        Err(1265)
    );
    assert_eq!(fit(ColumnLimit::Letters(3), true, "abcd"), Err(1406));
    assert_eq!(
        fit(ColumnLimit::Letters(3), true, "abc  "),
        Ok(Value::from("abc"))
    );
    assert_eq!(
        fit(ColumnLimit::Moment(0), true, "0000-00-00 00:00:00"),
        Err(1292)
    );
    assert_eq!(fit(ColumnLimit::Decimal(5, 2, true), true, 1000), Err(1264));
    assert_eq!(
        fit(ColumnLimit::Enum(vec!["Red".into()]), true, "RED"),
        Ok(Value::from("Red"))
    );
    assert_eq!(fit(ColumnLimit::Json, true, "{"), Err(3140));
}

#[test]
fn a_number_that_cannot_be_kept_exactly_is_refused_in_every_mode() {
    for strict in [true, false] {
        let unsigned = |value: &str| fit(ColumnLimit::Integer(0, i64::MAX), strict, value);
        assert_eq!(
            unsigned("9223372036854775807"),
            Ok(Value::Integer(i64::MAX))
        );
        assert_eq!(unsigned("9223372036854775808"), Err(1264));
        let wide = |value: Value| fit(ColumnLimit::Decimal(65, 30, true), strict, value);
        assert_eq!(wide("19.99".into()), Ok(Value::Real(19.99)));
        // Such a double stands for an exact result with more digits than it keeps.
        assert_eq!(wide(0.3_f64.next_up().into()), Err(1264));
        assert_eq!(wide(i64::MAX.into()), Ok(Value::Integer(i64::MAX)));
        assert_eq!(wide("7000000001.0000000007".into()), Err(1264));
        assert_eq!(wide((1.0 / 3.0).into()), Err(1264));
    }
}

#[test]
fn a_value_is_not_filled_up_to_any_length() {
    assert_eq!(
        fit(ColumnLimit::Bytes(2, true), true, "a"),
        Ok(Value::from("a\0"))
    );
    for length in [65_536, 1 << 47] {
        assert_eq!(fit(ColumnLimit::Bytes(length, true), false, "a"), Err(1406));
    }
}
