// SPDX-License-Identifier: Apache-2.0
// Writes the server's binary values as a SELECT prints them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {

// `bytes` has 16 bytes.
void append_uuid(std::string_view bytes, std::string& out);

void append_bits(std::uint64_t value, std::uint32_t count, std::string& out);
// The shortest text that reads back as the same value.
void append_real(double value, bool is_float, std::string& out);
void append_decimal(ByteReader& in, std::uint32_t digits, std::uint32_t scale, std::string& out);

void append_date(std::uint64_t year, std::uint64_t month, std::uint64_t day, std::string& out);
// The arguments are the integer part of the server's packed DATETIME or TIME.
void append_packed_date(std::uint64_t datetime, std::string& out);
void append_packed_datetime(std::uint64_t datetime, std::string& out);
void append_packed_time(std::uint64_t time, std::string& out);
// In UTC, without a zone.
void append_unix_time(std::uint64_t seconds, std::string& out);
// `digits` is 0 to 6.
void append_fraction(std::uint64_t microseconds, std::uint32_t digits, std::string& out);

}  // namespace sluice::mysql_cdc
