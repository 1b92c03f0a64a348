// SPDX-License-Identifier: Apache-2.0
// Recognizes a SQLite file among the local addresses of `sluice copy`.
#pragma once

#include <string>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

// Gives a local address the kind kSqlite if it is a SQLite file or has the extension of one. A directory stays a directory.
[[nodiscard]] CopyAddress as_sqlite_address(CopyAddress address);
// The name of a bundled plugin, or its file if a plugin in --plugin-path has the same name.
[[nodiscard]] std::string bundled_plugin(const CopyJob& job, const std::string& name);

}  // namespace sluice::app
