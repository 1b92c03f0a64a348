// SPDX-License-Identifier: Apache-2.0
// The setting `export_key`: one table goes to a local file, and from there to one object.
#pragma once

#include <string>

#include "connectors/lib/writers/table_export.hpp"
#include "sink_settings.hpp"

namespace sluice::s3 {

[[nodiscard]] writers::ExportSettings export_settings(const SinkSettings& settings);
// The action `check_export`. It fails if the key cannot be written, and returns whether an object is in the way.
[[nodiscard]] std::string check_export(const SinkSettings& settings, Context& context);
// The action `finish_export`. The object appears whole or not at all, and replaces another only with existing_files = "replace".
[[nodiscard]] std::string finish_export(const SinkSettings& settings, Context& context, std::string_view arguments);

}  // namespace sluice::s3
