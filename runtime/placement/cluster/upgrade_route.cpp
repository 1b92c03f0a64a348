// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/cluster/upgrade_route.hpp"

#include "core/client/answer.hpp"
#include "core/node/cluster/cluster.hpp"
#include "core/node/cluster/level_agreement.hpp"
#include "runtime/api/http/api_json.hpp"

namespace sluice::placement::cluster {
namespace {

constexpr std::chrono::seconds kAgreementTimeout{5};
constexpr std::chrono::seconds kRaiseTimeout{15};

Result<void> raise_level(node::Node& node, const metadata::RaiseFeatureLevel& raise) {
  if (node.cluster() != nullptr) SLUICE_CHECK(node.cluster()->agree_on_level(raise.level, kAgreementTimeout));
  return client::Answer<void>::wait(kRaiseTimeout, [&](auto done) { node.propose(raise, std::move(done)); });
}

Result<http::Response> upgrade(node::Node& node, const http::Request& request) {
  SLUICE_CHECK(http::body_object(request, {}));
  const metadata::FeatureLevel before = node.feature_level();
  const metadata::RaiseFeatureLevel raise{metadata::kNewestFeatureLevel};
  if (before < raise.level) {
    if (node.cluster() != nullptr) SLUICE_CHECK(node::check_all_support(node.cluster()->status(), raise.level));
    if (auto raised = raise_level(node, raise); !raised) {
      return fail(
          std::move(raised).error().with("note", "the upgrade is unfinished, and the previous release may already refuse the data"));
    }
  }
  return http::json_response({{"feature_level", std::to_underlying(raise.level)}, {"previous_feature_level", std::to_underlying(before)}});
}

}  // namespace

void add_upgrade_route(http::Router& router, node::Node& node) {
  const http::Handler handler = http::answer_with([&node](const http::Request& request) { return upgrade(node, request); });
  router.add({.method = "POST", .pattern = "/api/v1/cluster/upgrade", .handler = handler, .waits = true});
}

}  // namespace sluice::placement::cluster
