// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/commands/table_report.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {

namespace {

constexpr std::size_t kPrintedFindingsMax = 20;
constexpr auto kFindingKinds = std::to_array<std::string_view>({"changed", "missing", "extra", "undecided"});

std::string_view kind_name(const mirror::Finding& finding) {
  return kFindingKinds.at(static_cast<std::size_t>(finding.kind));
}

std::uint64_t count_findings(const mirror::Comparison& comparison, std::string_view kind) {
  std::uint64_t count = 0;
  for (const mirror::Finding& finding : comparison.findings) count += kind_name(finding) == kind ? finding.count : 0;
  return count;
}

std::string finding_line(const std::vector<std::string>& names, const mirror::Finding& finding) {
  std::vector<std::string> parts;
  for (const auto& member : named_key(names, finding.key)) {
    const boost::json::string* text = member.value().if_string();
    const bool plain = text != nullptr && !text->empty() && *text != "null" && text->find_first_of(" ,\"\\") == boost::json::string::npos;
    parts.push_back(fmt::format("{}={}", std::string_view(member.key()),
                                plain ? std::string(text->data(), text->size()) : boost::json::serialize(member.value())));
  }
  const std::string copies = finding.count > 1 ? fmt::format(" ({} times)", finding.count) : "";
  return fmt::format("  {:<9} {}{}\n", kind_name(finding), printable(fmt::format("{}", fmt::join(parts, ", "))), copies);
}

std::string summarize(const TableReport& report) {
  if (report.problem) return "not compared: " + printable(report.problem->text);
  std::vector<std::string> counts;
  for (const std::string_view kind : kFindingKinds) {
    if (const std::uint64_t count = count_findings(report.comparison, kind); count > 0) counts.push_back(fmt::format("{} {}", count, kind));
  }
  const std::string rows = fmt::format("{} {}", report.comparison.rows, report.comparison.rows == 1 ? "row" : "rows");
  if (report.result() == "equal") return "equal, " + rows;
  if (report.result() == "not_compared") return fmt::format("not fully compared: the other columns are equal in {}", rows);
  if (counts.empty()) return "undecided: too many rows changed during the comparison";
  if (!report.comparison.complete)
    return fmt::format("{}: at least {}; the comparison stopped there", report.result(), fmt::join(counts, ", "));
  return fmt::format("{}: {} in {}", report.result(), fmt::join(counts, ", "), rows);
}

}  // namespace

std::string hint_line(const MirrorProblem& problem) {
  return problem.hint.empty() ? "" : fmt::format("  {}\n", printable(problem.hint));
}

bool TableReport::differs() const {
  return std::ranges::any_of(comparison.findings,
                             [](const mirror::Finding& finding) { return finding.kind != mirror::Finding::Kind::kUndecided; });
}

std::string_view TableReport::result() const {
  if (problem) return "not_compared";
  if (differs()) return "differs";
  if (!comparison.findings.empty() || !comparison.complete) return "undecided";
  return plan.skipped_columns.empty() ? "equal" : "not_compared";
}

boost::json::object TableReport::json() const {
  boost::json::object out{{"table", table}, {"target", plan.target}, {"result", result()}, {"rows", comparison.rows}};
  out["complete"] = !problem && comparison.complete;
  for (const std::string_view kind : kFindingKinds) out[kind] = count_findings(comparison, kind);
  boost::json::array differences;
  for (const mirror::Finding& finding : comparison.findings) {
    differences.push_back(
        boost::json::object{{"kind", kind_name(finding)}, {"key", named_key(plan.key_names, finding.key)}, {"count", finding.count}});
  }
  out["differences"] = std::move(differences);
  out["skipped_columns"] = plan.skipped_columns;
  out["problem"] = nullptr;
  if (problem) out["problem"] = boost::json::object{{"text", problem->text}, {"hint", problem->hint}};
  return out;
}

std::string TableReport::summary() const {
  return summarize(*this);
}

std::string TableReport::text(std::string_view heading) const {
  std::string out = fmt::format("{}: {}\n", printable(heading), summarize(*this));
  if (problem) return out + hint_line(*problem);
  const std::vector<mirror::Finding>& findings = comparison.findings;
  for (std::size_t i = 0; i < std::min(findings.size(), kPrintedFindingsMax); ++i) out += finding_line(plan.key_names, findings[i]);
  if (findings.size() > kPrintedFindingsMax) out += fmt::format("  --json lists {} more.\n", findings.size() - kPrintedFindingsMax);
  for (const boost::json::value& column : plan.skipped_columns) {
    out += fmt::format("  column {} was not compared: {}\n", text_field(column, "name"), text_field(column, "problem"));
  }
  if (count_findings(comparison, "undecided") > 0) {
    out += "  An undecided row never matched, and changed too often to prove a difference. Verify it again when it is not being written.\n";
  }
  return out;
}

}  // namespace sluice::app
