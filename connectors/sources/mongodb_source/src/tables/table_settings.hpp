// SPDX-License-Identifier: Apache-2.0
// The settings of the envelope `sluice`.
#pragma once

#include <string>

#include "settings.hpp"

namespace sluice::mongodb_source {

void bind_table_settings(Binding<Settings>& b);
// Throws ConfigError, also if another envelope has one of these settings.
void validate_table_settings(const Settings& settings);

// The setting `database`, or else the database in `url`.
[[nodiscard]] std::string mirrored_database(const Settings& settings);
// Whether the settings select the collection. The server's temporary collections and those of mongodb_sink's state are never selected.
[[nodiscard]] bool selects_collection(const Settings& settings, const std::string& name);
// The settings that cdc::Emitter and cdc::OneTimeRead read.
[[nodiscard]] cdc::CaptureSettings emitter_settings(const Settings& settings);

}  // namespace sluice::mongodb_source
