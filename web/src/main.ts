import { mount } from "svelte";
import App from "./App.svelte";

document.getElementById("placeholder")?.remove();
mount(App, { target: document.body });
