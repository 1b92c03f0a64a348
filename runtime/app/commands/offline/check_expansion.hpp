// SPDX-License-Identifier: Apache-2.0
// The output of `sluice check --expand`.
#pragma once

#include <string>

#include <boost/json/object.hpp>

#include "runtime/config/loader.hpp"

namespace sluice::app {

// Returns `file`, the masked `definition`, and in `newest_edition_adds` the defaults that an older edition lacks.
[[nodiscard]] boost::json::object describe_expansion(const config::ConnectorConfig& connector, const config::SchemaSource& schemas);
// The same as a connector file.
[[nodiscard]] std::string expansion_text(const boost::json::object& expansion);

}  // namespace sluice::app
