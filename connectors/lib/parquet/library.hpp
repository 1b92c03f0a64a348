// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

#include "connectors/lib/parquet/bridge.h"

namespace sluice::parquet {

// Arrow reported an error, or its library is missing.
struct LibraryError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Loads the optional library on first use. Throws LibraryError, which names the package. [any thread]
[[nodiscard]] const sluice_parquet_api& library();
// The same for the functions that an older library lacks.
[[nodiscard]] decltype(&sluice_parquet_filter) filter_function();
[[nodiscard]] decltype(&sluice_parquet_join) join_function();
// Throws ConfigError at /format if the library cannot be loaded.
void require_library(bool needs_filter = false);
// Throws LibraryError unless a function of the library returned null.
void check_call(const char* error);

}  // namespace sluice::parquet
