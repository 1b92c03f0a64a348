// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/classes/classes.hpp"

#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {

const std::vector<ConnectorClass>& connector_classes() {
  static const std::vector<ConnectorClass> kClasses = [] {
    std::vector<ConnectorClass> all;
    for (const auto family : {debezium_classes, jdbc_classes, s3_classes, elasticsearch_classes, mongodb_classes, mongodb_source_classes,
                              mqtt_classes, lenses_classes, file_classes, clickhouse_classes, iceberg_classes}) {
      for (ConnectorClass& member : family()) all.push_back(std::move(member));
    }
    return all;
  }();
  return kClasses;
}

const ConnectorClass* find_class(std::string_view name) {
  for (const ConnectorClass& candidate : connector_classes()) {
    for (const std::string_view full : candidate.names) {
      const std::string_view simple = full.substr(full.rfind('.') + 1);
      if (name == full || name == simple || std::string(name) + "Connector" == simple) return &candidate;
    }
  }
  return nullptr;
}

}  // namespace sluice::connect
