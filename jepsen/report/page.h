// Parts of HTML pages: escaped text, tables, and the style that all pages share. Any thread.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "base/status.h"

namespace jepsen {

std::string escaped(const std::string& text);
/// The number with only as many digits as people read, such as "12.3".
std::string short_number(double number);
/// Markup that a table takes as it is.
struct Html {
  std::string text;
};
using TableRows = std::vector<std::vector<std::variant<std::string, Html>>>;
/// The first row holds the headings. Each string is escaped.
std::string html_table(const TableRows& cells);
/// The name of a verdict, in its colour.
std::string badge(const std::string& verdict);
/// A whole page. `body` is HTML. The page loads nothing from elsewhere, follows the light or dark
/// mode of its reader, and is readable on a narrow screen.
std::string page(const std::string& title, const std::string& body);
/// Errors: kIo, naming the file.
base::Status write_page(const std::string& path, const std::string& text);

}  // namespace jepsen
