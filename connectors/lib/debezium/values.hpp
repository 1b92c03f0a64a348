// SPDX-License-Identifier: Apache-2.0
// Each function appends one value as JSON. It appends nothing if the encoding has no value that comes close.
#pragma once

#include <string>
#include <string_view>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/debezium/column.hpp"

namespace sluice::debezium {

using Settings = cdc::DebeziumSettings;

// The value of a column, which may be an array.
Loss append_value(const Column& column, const Settings& settings, std::string_view text, std::string& out);
// One value of the column's type, or one element of its array.
Loss append_scalar(const Column& column, const Settings& settings, std::string_view text, std::string& out);

Loss append_real(std::string_view text, std::string& out);
Loss append_decimal(const Column& column, cdc::DecimalMode mode, std::string_view text, std::string& out);

// Whether a numeric time or timestamp counts milliseconds instead of microseconds.
[[nodiscard]] bool counts_milliseconds(const Column& column, cdc::TimeMode mode);
Loss append_time(const Column& column, cdc::TimeMode mode, std::string_view text, std::string& out);
// Also for a date.
Loss append_timestamp(const Column& column, cdc::TimeMode mode, std::string_view text, std::string& out);
Loss append_interval(cdc::IntervalMode mode, std::string_view text, std::string& out);

void append_base64(std::string_view bytes, std::string& out);
Loss append_bytes(cdc::BinaryMode mode, std::string_view text, std::string& out);
Loss append_bit_string(const Column& column, std::string_view text, std::string& out);
Loss append_geometry(Type type, std::string_view text, std::string& out);

}  // namespace sluice::debezium
