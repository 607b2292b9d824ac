/**
 * Announces verdicts in a toast and the window title, and optionally with a browser notification
 * and a sound.
 */
import { Kept } from "./kept.svelte";

class News {
  latest = $state.raw<{ text: string; tone: string }>();
  notifies = new Kept("notifications", false);
  sounds = new Kept("sound", false);

  show(text: string, tone: string) {
    const shown = (this.latest = { text, tone });
    // Keep it in the title until the tab is visible.
    const fade = () => {
      if (this.latest !== shown) return;
      if (document.hidden) setTimeout(fade, 6000);
      else this.latest = undefined;
    };
    setTimeout(fade, 6000);
  }

  announce(tag: string, text: string, tone: string) {
    this.show(text, tone);
    if (this.sounds.value) beep(tone === "good" ? 880 : 220);
    // Mobile browsers define `Notification` but throw when it is constructed.
    try {
      if (this.notifies.value) new Notification(text, { tag, silent: true });
    } catch {
      this.notifies.value = false;
    }
  }

  async notify(wanted: boolean) {
    this.notifies.value = wanted;
    if (!wanted || ("Notification" in window && (await Notification.requestPermission()) === "granted")) return;
    this.notifies.value = false;
    this.show("This browser does not allow notifications here", "warn");
  }
}

function beep(frequency: number) {
  const audio = new AudioContext();
  const tone = new OscillatorNode(audio, { frequency });
  tone.connect(new GainNode(audio, { gain: 0.1 })).connect(audio.destination);
  tone.onended = () => audio.close();
  tone.start();
  tone.stop(0.2);
}

export const news = new News();
