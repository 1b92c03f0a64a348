// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "object_store.hpp"

namespace sluice::s3 {

// The result of the action check_files, which docs/internals/copy.md describes. The connector must have uploaded all its records.
[[nodiscard]] std::string check_files(const SinkSettings& settings, ObjectStore& store, std::string_view connector);

}  // namespace sluice::s3
