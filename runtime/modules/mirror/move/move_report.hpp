// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace sluice::app {

// What the stages of a move have done and found. The arrays have the format of `sluice mirror cutover --json`.
class MoveReport {
 public:
  // Adds the `statements`, `notes`, `database_notes`, `unassigned_owners` and `violations` of a sink's response.
  void add(const boost::json::value& response, const std::string& table);
  void add_note(const std::string& reason, const std::string& object, const std::string& table = {});
  void add_problem(const std::string& text, const std::string& hint);
  // Adds a plan's notes and problems, and optionally its statements.
  void adopt(const MoveReport& plan, bool with_statements);
  // Makes a problem of each violation that has a value in both reports. A change that is on its way causes one only for a moment.
  void confirm_violations(const MoveReport& earlier);

  [[nodiscard]] const boost::json::array& statements() const { return statements_; }
  [[nodiscard]] const boost::json::array& notes() const { return notes_; }
  [[nodiscard]] const boost::json::array& problems() const { return problems_; }
  [[nodiscard]] bool has_violations() const { return !violations_.empty(); }
  [[nodiscard]] std::size_t count_statements(std::string_view result) const;
  // Whether a note, or a statement that has not been run with success, concerns the object.
  // `object` is KEY or "KEY: DETAIL", and both parts can contain a colon.
  [[nodiscard]] bool explains(const std::string& object) const {
    const std::size_t colon = object.rfind(": ");
    return explained_.contains(object) || (colon != std::string::npos && explains(object.substr(0, colon)));
  }

  // These are safe for a terminal.
  [[nodiscard]] std::string statements_text(std::size_t first) const;
  [[nodiscard]] std::string notes_text() const;
  [[nodiscard]] std::string problems_text() const;

 private:
  boost::json::array statements_;
  boost::json::array notes_;
  boost::json::array problems_;
  boost::json::array violations_;
  std::set<std::string> known_;  // the notes and problems, so that a repeated stage adds none twice
  std::set<std::string> explained_;
  std::set<std::string> unassigned_owners_;  // the objects of the notes that the text only counts
};

}  // namespace sluice::app
