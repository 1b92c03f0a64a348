// SPDX-License-Identifier: Apache-2.0
// Opens the connection class of the SDK's example for a bundled connector.
#pragma once

#include <sluice/context.hpp>

#include "sdk/examples/sqlite_mirror.hpp"

namespace sluice::sqlite {

using sqlite_mirror::add, sqlite_mirror::Database, sqlite_mirror::kCodes, sqlite_mirror::quote, sqlite_mirror::text_of,
    sqlite_mirror::Value;

inline constexpr const char* kError = "sqlite.error";

// A statement waits half a minute for a lock, and ends when the context is cancelled. The context must outlive the connection.
[[nodiscard]] Database open_database(const std::string& path, bool creates, Context& context);
// The first column of the last row, or 0.
[[nodiscard]] std::int64_t select_integer(Database& database, const std::string& sql, const std::vector<Value>& values = {});

}  // namespace sluice::sqlite
