// SPDX-License-Identifier: Apache-2.0
// MongoDB as the SOURCE of `sluice copy`. It is the only source whose address has the kind kDeclared.
#pragma once

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

[[nodiscard]] bool is_mongodb(const CopyAddress& address);
// Every error is a usage error.
[[nodiscard]] Result<void> check_mongodb_source(const CopyJob& job);
[[nodiscard]] JobEnd mongodb_source_end(const CopyJob& job);

}  // namespace sluice::app
