// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/backup_cut.hpp"

#include <stdexcept>

#include <fmt/format.h>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"

namespace sluice::app {
namespace {

boost::json::object committed_entry_json(const backup::CommittedEntry& entry) {
  return {{"op", entry.op.value()}, {"id", to_hex(entry.id)}};
}

boost::json::object backup_cut_json(const backup::ClusterCut& cut) {
  boost::json::object partitions;
  for (const auto& [group, partition] : cut.partitions) {
    boost::json::array settled;
    for (const std::string& key : partition.settled_sources) settled.emplace_back(key);
    partitions[node::to_string(group)] = boost::json::object{{"positions", committed_entry_json(partition.positions)},
                                                             {"records", committed_entry_json(partition.records)},
                                                             {"settled_sources", std::move(settled)}};
  }
  return {{"cluster_id", to_hex(cut.cluster_id)},
          {"catalog", committed_entry_json({cut.catalog_op, U128{.low = cut.catalog_hash}})},
          {"partitions", std::move(partitions)}};
}

// These two throw if a field is missing or malformed.
U128 cut_id_of(const boost::json::value& text) {
  return u128_from_hex(text.as_string()).value();
}

backup::CommittedEntry committed_entry_of(const boost::json::value& entry) {
  return {Op(entry.at("op").to_number<std::uint64_t>()), cut_id_of(entry.at("id"))};
}

}  // namespace

void add_backup_cut_route(http::Router& router, node::Node& node) {
  const http::Handler handler = http::answer_with([&node](const http::Request&) -> Result<http::Response> {
    SLUICE_TRY(const backup::ClusterCut cut, backup::take_cut(node));
    return http::json_response(backup_cut_json(cut));
  });
  router.add({.method = "GET", .pattern = kBackupCutRoute, .handler = handler, .waits = true});
}

Result<backup::ClusterCut> decode_backup_cut(const boost::json::value& response) try {
  const backup::CommittedEntry catalog = committed_entry_of(response.at("catalog"));
  backup::ClusterCut cut{.cluster_id = cut_id_of(response.at("cluster_id")), .catalog_op = catalog.op, .catalog_hash = catalog.id.low};
  for (const auto& item : response.at("partitions").as_object()) {
    backup::PartitionCut& partition = cut.partitions[node::parse_group_directory(item.key()).value()];
    partition.positions = committed_entry_of(item.value().at("positions"));
    partition.records = committed_entry_of(item.value().at("records"));
    for (const auto& key : item.value().at("settled_sources").as_array()) partition.settled_sources.emplace(key.as_string());
  }
  return cut;
} catch (const std::exception&) {
  return fail(http::Errc::kProtocol, fmt::format("the response to {} is malformed; use the daemon's release of `sluice`", kBackupCutRoute));
}

}  // namespace sluice::app
