// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

struct CdcConfig : ConnectionConfig, cdc::CaptureSettings {
  std::string publication;
  std::string slot;
  bool failover_slot = false;
  std::int64_t snapshot_readers = 0;

  static void bind(Binding<CdcConfig>& b);
  void validate() const;
  // Fills in the names that default to the connector's key.
  void set_default_names(std::string_view connector_key);
};

}  // namespace sluice::postgres
