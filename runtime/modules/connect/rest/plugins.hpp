// SPDX-License-Identifier: Apache-2.0
// The responses of /connector-plugins. Pure.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {

[[nodiscard]] boost::json::array plugin_list_json(std::string_view version);
[[nodiscard]] boost::json::array plugin_config_json(const ConnectorClass& type);
[[nodiscard]] boost::json::object validation_json(const ConnectorClass& type, const Properties& config,
                                                  const std::vector<KeyResult>& results);

}  // namespace sluice::connect
