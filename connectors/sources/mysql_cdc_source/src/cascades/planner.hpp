// SPDX-License-Identifier: Apache-2.0
// Works out what InnoDB does to other rows when one row is deleted or updated. That row's table is the origin.
#pragma once

#include "cascades/key_graph.hpp"

namespace sluice::mysql_cdc {

inline constexpr std::size_t kCascadeStepsMax = 500;

// The change of one table through one chain of foreign keys.
struct CascadeStep {
  struct Link {
    ForeignKey key = {};
    bool is_recursive = false;  // see cdc::BulkChange::Reference

    bool operator==(const Link&) const = default;
  };
  // For each changed column, the origin's column whose new value it gets. An empty name stands for NULL.
  using Assignments = std::map<std::string, std::string>;

  TableName table = {};
  std::vector<Link> links = {};  // from the origin down to `table`. A step that is not exact may have only the first.
  bool deletes = false;
  Assignments assignments = {};
  bool is_exact = true;  // false if no condition describes the rows, or the result depends on the order of the server's work
};

// The steps are in the order in which a sink must apply them: each precedes those that change the rows on its chain.
[[nodiscard]] std::vector<CascadeStep> plan_delete(const KeyGraph& graph, const TableName& origin);
// `changed` has the lower-case names of the columns with new values.
[[nodiscard]] std::vector<CascadeStep> plan_update(const KeyGraph& graph, const TableName& origin, const std::set<std::string>& changed);

}  // namespace sluice::mysql_cdc
