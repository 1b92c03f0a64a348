// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "columns/column_history.hpp"
#include "tables/definitions.hpp"

namespace sluice::mysql_cdc {

// What the classes of one session share.
struct CaptureParts {
  const Settings& settings;
  const Context& context;
  Server& server;
  const Selection& selection;
  Definitions& definitions;
  Progress& progress;
  ColumnHistory& history;
};

}  // namespace sluice::mysql_cdc
