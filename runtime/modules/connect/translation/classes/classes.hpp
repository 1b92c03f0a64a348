// SPDX-License-Identifier: Apache-2.0
// The supported connector classes, by family.
#pragma once

#include "runtime/modules/connect/translation/connector_class.hpp"

namespace sluice::connect {

[[nodiscard]] std::vector<ConnectorClass> clickhouse_classes();
[[nodiscard]] std::vector<ConnectorClass> debezium_classes();
[[nodiscard]] std::vector<ConnectorClass> elasticsearch_classes();
[[nodiscard]] std::vector<ConnectorClass> file_classes();
[[nodiscard]] std::vector<ConnectorClass> iceberg_classes();
[[nodiscard]] std::vector<ConnectorClass> jdbc_classes();
[[nodiscard]] std::vector<ConnectorClass> lenses_classes();
[[nodiscard]] std::vector<ConnectorClass> mongodb_classes();
[[nodiscard]] std::vector<ConnectorClass> mongodb_source_classes();
[[nodiscard]] std::vector<ConnectorClass> mqtt_classes();
[[nodiscard]] std::vector<ConnectorClass> s3_classes();

}  // namespace sluice::connect
